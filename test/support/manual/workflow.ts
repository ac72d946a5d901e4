import { readFileSync } from "node:fs";
import { parse } from "yaml";

interface Workflow {
  env: Record<string, string>;
  on: object;
  jobs: { deploy: { steps: Step[] } };
}

interface Step {
  run: string;
  env?: Record<string, string>;
}

function read(document: string): Workflow {
  const [, text] = /^```yaml\n([^]*?)^```/m.exec(readFileSync(document, "utf8"))!;
  return parse(text) as Workflow;
}

/** The events that start the workflow in a document, with their filters. */
export const readTriggers = (document: string): object => read(document).on;

/**
 * The steps that the workflow in a document runs, each with its environment.
 *
 * @param secrets returns the content of a secret
 */
export function listSteps(
  document: string,
  secrets: (name: string) => string,
): { run: string; env: Record<string, string> }[] {
  const { env, jobs } = read(document);
  return jobs.deploy.steps.map((step) => {
    const stepEnv = Object.entries(step.env ?? {}).map(([name, value]) => [
      name,
      value.replace(/^\$\{\{ secrets\.(\w+) \}\}$/, (_, secret: string) => secrets(secret)),
    ]);
    return { run: step.run, env: { ...env, ...(Object.fromEntries(stepEnv) as typeof env) } };
  });
}

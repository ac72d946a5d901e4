import { readFileSync } from "node:fs";
import { runInNewContext } from "node:vm";
import { parse } from "yaml";

interface Workflow {
  env: Record<string, string>;
  jobs: { deploy: { if: string; steps: Step[] } };
}

interface Step {
  run: string;
  if?: string;
  env?: Record<string, string>;
}

function read(document: string): Workflow {
  const [, text] = /^```yaml\n([^]*?)^```/m.exec(readFileSync(document, "utf8"))!;
  return parse(text) as Workflow;
}

/** Whether the workflow in a document runs its job. @param github the `github` context of the event */
export const runsJob = (document: string, github: object): boolean =>
  // The operators of these expressions mean the same in JavaScript.
  runInNewContext(read(document).jobs.deploy.if, { github }) as boolean;

/**
 * The steps that the workflow in a document runs for an event, each with its environment.
 *
 * @param secrets returns the content of a secret
 */
export function listSteps(
  document: string,
  event: "pull_request" | "push",
  secrets: (name: string) => string,
): { run: string; env: Record<string, string> }[] {
  const { env, jobs } = read(document);
  const isWanted = (step: Step) => !step.if || step.if === `github.event_name == '${event}'`;
  return jobs.deploy.steps.filter(isWanted).map((step) => {
    const stepEnv = Object.entries(step.env ?? {}).map(([name, value]) => [
      name,
      value.replace(/^\$\{\{ secrets\.(\w+) \}\}$/, (_, secret: string) => secrets(secret)),
    ]);
    return { run: step.run, env: { ...env, ...(Object.fromEntries(stepEnv) as typeof env) } };
  });
}

/** Reads a stack from the files of a local backend, for when Pulumi cannot be asked. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { readProjectFile, STATE } from "../settings/pulumiFiles";
import type { RecordedResource } from "./stackState";

interface Checkpoint {
  checkpoint?: { latest?: { resources?: RecordedResource[] } };
}

/**
 * @param project the folder of Pulumi.yaml
 * @param backend the folder that contains `.pulumi`
 * @returns no resources if the backend has no such stack
 */
export function readLocalStack(
  project: string,
  stack: string,
  backend = join(project, STATE),
): RecordedResource[] {
  const { name = "" } = readProjectFile(project);
  const file = join(backend, ".pulumi/stacks", name, `${stack.split("/").at(-1)}.json`);
  if (!existsSync(file)) return [];
  return (JSON.parse(readFileSync(file, "utf8")) as Checkpoint).checkpoint?.latest?.resources ?? [];
}

/**
 * For a stack that is missing or empty in the project's backend: says how to move its state there.
 *
 * @returns undefined unless the project's local state records a site for the stack
 */
export function explainUnmovedState(project: string, stack: string): string | undefined {
  const resources = readLocalStack(project, stack);
  if (!resources.some(({ type }) => type === "lab:index:Identity")) return undefined;
  const local = `PULUMI_BACKEND_URL=file://./${STATE} npx pulumi`;
  return `the project uses another backend now, but the state of stack ${stack} is still in ${STATE}. The site is not affected. To move the state, run:
  npx pulumi stack select --create ${stack}
  ${local} stack export --stack ${stack} | npx pulumi stack import --stack ${stack}`;
}

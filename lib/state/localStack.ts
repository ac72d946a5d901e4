/** Reads a stack from the files of a local backend, for when Pulumi cannot be asked. */
import { join } from "node:path";
import { readCheckpoint } from "../pulumi/internals/files";
import { readProjectFile, STATE } from "../settings/pulumiFiles";
import type { RecordedResource } from "./stackState";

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
  return readCheckpoint(backend, name, stack);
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

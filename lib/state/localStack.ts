/** Reads a stack from the files of a local backend, for when Pulumi cannot be asked. */
import { readdirSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { ifAccessible } from "../engine/errors";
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

/** The states of users' projects are in subfolders of this one; see tools/launcher/keepState.ts. */
export const findStatesFolder = (): string =>
  join(process.env.XDG_STATE_HOME || join(homedir(), ".local/state"), "dynamic-scaling-lab");

/** The folders outside the project whose state records the site with this id. */
export function listFoldersWithSite(project: string, stack: string, labId: string): string[] {
  const parent = findStatesFolder();
  const folders = (ifAccessible(() => readdirSync(parent)) ?? []).map((name) => join(parent, name));
  return folders.filter((folder) => {
    try {
      return readLocalStack(project, stack, folder).some(({ outputs }) => outputs?.labId === labId);
    } catch (error) {
      // A damaged state is no help, and must not hide the advice.
      if (error instanceof SyntaxError) return false;
      throw error;
    }
  });
}

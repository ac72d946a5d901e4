/**
 * Pulumi starts a provider without telling it the stack, so this file locates the state the same way as Pulumi. If no
 * state is found, as with a cloud backend, lib/checks/checkDockerProvider.ts still protects the stack.
 */
import { homedir } from "node:os";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { readLogin, readSelectedStack } from "../../lib/pulumi/internals/files";
import { readLocalStack } from "../../lib/state/localStack";
import type { RecordedResource } from "../../lib/state/stackState";
import { findProjectFolder, readProjectFile } from "../../lib/settings/pulumiFiles";

/** The resources of the stack on which a Pulumi command works. Empty unless the state is in a local folder. */
export function readLocalState(command: string[]): RecordedResource[] {
  const project = findProjectFolder(process.cwd());
  if (project === undefined) return [];
  const { backend } = readProjectFile(project);
  const url = process.env.PULUMI_BACKEND_URL || backend?.url || readLogin();
  if (!url?.startsWith("file://")) return [];
  const stack = findStack(command, project, url);
  const path = decodeURIComponent(url.slice("file://".length).split("?")[0]);
  const folder = resolve(project, path.replace(/^~/, homedir()));
  return stack ? readLocalStack(project, stack, folder) : [];
}

function findStack(command: string[], project: string, backend: string): string | undefined {
  const options = { stack: { type: "string", short: "s" } } as const;
  const { stack } = parseArgs({ args: command, options, strict: false }).values;
  if (typeof stack === "string") return stack;
  // Older versions of Pulumi use the folder's path as the shell spells it, with symlinks unresolved.
  const shellPath = findProjectFolder(process.env.PWD ?? project) ?? project;
  const selectedIn = (folder: string) => readSelectedStack(folder, [backend]);
  return process.env.PULUMI_STACK || selectedIn(shellPath) || selectedIn(project);
}

/** Detects whether another Pulumi command is working on a stack. */
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { readProjectFile } from "../../lib/settings/pulumiFiles";
import { project, STATE } from "../setup/paths";

/** Sees only the locks of a local state. With other backends, a lock shows up as an error: see {@link isLockError}. */
export function isLocked(stack: string): boolean {
  const { name = "" } = readProjectFile(project);
  const folder = join(project, STATE, ".pulumi/locks/organization", name, stack);
  return existsSync(folder) && readdirSync(folder).some((file) => file.endsWith(".json"));
}

export const isLockError = ({ message }: Error): boolean =>
  /currently (locked|in progress)/.test(message);

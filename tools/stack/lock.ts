/** Detects whether another Pulumi command is working on a stack. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ifAccessible } from "../../lib/engine/errors";
import { hasLock, listLockHolders } from "../../lib/pulumi/internals/files";
import { readProjectFile } from "../../lib/settings/pulumiFiles";
import { project, STATE } from "../setup/paths";

/** Sees only the locks of a local state. With other backends, a lock shows up as an error: see {@link isLockError}. */
export function isLocked(stack: string): boolean {
  const { name = "" } = readProjectFile(project);
  return hasLock(join(project, STATE), name, stack);
}

/** Like {@link isLocked}, but false for the lock of an update that was killed. */
export function isUpdating(stack: string): boolean {
  const { name = "" } = readProjectFile(project);
  const holders = ifAccessible(() => listLockHolders(join(project, STATE), name, stack)) ?? [];
  return holders.some(isRunning);
}

export function isRunning(pid: number): boolean {
  try {
    // A killed process stays a zombie until its parent reaps it, which can take long in a container.
    const status = ifAccessible(() => readFileSync(`/proc/${pid}/status`, "utf8")) ?? "";
    return !/^State:\s+Z/m.test(status) && process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

export const isLockError = ({ message }: Error): boolean =>
  /currently (locked|in progress)/.test(message);

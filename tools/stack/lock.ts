/** Detects whether another Pulumi command is working on a stack, or has only left its lock. */
import { rmSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { ifAccessible } from "../../lib/engine/errors";
import { isProcessRunning } from "../../lib/engine/isProcessRunning";
import {
  hasLock,
  listEmptyLocks,
  listLockHolders,
  type LockHolder,
} from "../../lib/pulumi/internals/files";
import { readProjectFile } from "../../lib/settings/pulumiFiles";
import { project, STATE } from "../setup/paths";

/** Sees only the locks of a local state. With other backends, a lock shows up as an error: see {@link isLockError}. */
export function isLocked(stack: string): boolean {
  const { name = "" } = readProjectFile(project);
  return hasLock(join(project, STATE), name, stack);
}

function listHolders(stack: string): LockHolder[] {
  const { name = "" } = readProjectFile(project);
  return ifAccessible(() => listLockHolders(join(project, STATE), name, stack)) ?? [];
}

/** Like {@link isLocked}, but false for the lock of an update that was killed. */
export const isUpdating = (stack: string): boolean =>
  listHolders(stack).some(({ pid }) => isProcessRunning(pid));

/** Whether only processes that are known to be dead have locked the stack. */
export function wasInterrupted(stack: string): boolean {
  const holders = listHolders(stack);
  // An update that has just finished is dead too, but has removed its lock.
  return holders.length > 0 && holders.every(isDead) && isLocked(stack);
}

/** Nothing is known about a process on another host. */
export const isDead = (holder: LockHolder): boolean =>
  holder.hostname === hostname() && !isProcessRunning(holder.pid);

/** A lock that Pulumi is writing is empty only for an instant. */
const EMPTY_LOCK_MS = 10_000;

/** Removes what a full disk has left among the locks, and what would fail each later update. */
export function removeEmptyLocks(): void {
  for (const { ageMs, path } of findEmptyLocks()) {
    if (ageMs >= EMPTY_LOCK_MS) ifAccessible(() => rmSync(path));
  }
}

/** Waits until the empty locks are old enough for the launcher to remove them. */
export async function waitForEmptyLocks(): Promise<void> {
  if (findEmptyLocks().some(({ ageMs }) => ageMs < EMPTY_LOCK_MS)) await delay(EMPTY_LOCK_MS);
}

const findEmptyLocks = () => ifAccessible(() => listEmptyLocks(join(project, STATE))) ?? [];

export const isLockError = ({ message }: Error): boolean =>
  /currently (locked|in progress)/.test(message);

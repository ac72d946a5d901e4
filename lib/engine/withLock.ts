import { mkdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { ignoreCodes } from "./errors";

/** An older lock is from a process that was killed. */
const STALE_AFTER_MS = 10_000;
const RETRY_AFTER_MS = 20;

/**
 * Changes files that other processes may change at the same moment. Only for work that takes about a second or less.
 *
 * @param lock the path of a folder that exists while the work runs
 */
export function withLock<T>(lock: string, work: () => T): T {
  while (!tryToLock(lock)) sleep(RETRY_AFTER_MS);
  try {
    return work();
  } finally {
    rmSync(lock, { recursive: true, force: true });
  }
}

function tryToLock(lock: string): boolean {
  const lockedAt = statSync(lock, { throwIfNoEntry: false })?.mtimeMs;
  if (lockedAt === undefined) return tryToCreate(lock, "EEXIST");
  // The clock may have been set back in the meantime.
  const isStale = Math.abs(Date.now() - lockedAt) > STALE_AFTER_MS;
  // Only one of the waiting processes can create this subfolder, which also renews the time of the lock.
  return isStale && tryToCreate(join(lock, String(lockedAt)), "EEXIST", "ENOENT");
}

/** @param codes the errors which mean that another process was faster */
function tryToCreate(folder: string, ...codes: string[]): boolean {
  try {
    mkdirSync(folder);
    return true;
  } catch (error) {
    return ignoreCodes(...codes)(error) ?? false;
  }
}

const sleep = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

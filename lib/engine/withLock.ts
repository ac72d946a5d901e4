import { mkdirSync, rmSync, statSync } from "node:fs";
import { ignoreCodes } from "./errors";

/** An older lock is from a process that was killed. */
const STALE_AFTER_MS = 10_000;
const RETRY_AFTER_MS = 20;

/**
 * Changes files that other processes may change at the same moment. Only for work that takes about a second or less.
 *
 * @param lock the path of an empty folder that exists while the work runs
 */
export function withLock<T>(lock: string, work: () => T): T {
  while (!tryToLock(lock)) {
    const lockedAt = statSync(lock, { throwIfNoEntry: false })?.mtimeMs;
    // The clock may have been set back in the meantime.
    if (lockedAt !== undefined && Math.abs(Date.now() - lockedAt) > STALE_AFTER_MS) unlock(lock);
    else sleep(RETRY_AFTER_MS);
  }
  try {
    return work();
  } finally {
    unlock(lock);
  }
}

function tryToLock(lock: string): boolean {
  try {
    mkdirSync(lock);
    return true;
  } catch (error) {
    ignoreCodes("EEXIST")(error);
    return false;
  }
}

const unlock = (lock: string) => rmSync(lock, { recursive: true, force: true });

const sleep = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

import { randomInt, randomUUID } from "node:crypto";
import { mkdirSync, readdirSync, rmdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { ignoreCodes } from "./errors";
import { isProcessRunning } from "./isProcessRunning";

/** A process in another container looks dead, so each owner gets this long. */
const DEAD_AFTER_MS = 10_000;
/** After this time, another process may have got the id of a killed owner. */
const STALE_AFTER_MS = 300_000;
const RETRY_WITHIN_MS = 40;

/**
 * Changes files that other processes may change at the same moment. Only for work that takes about a second or less.
 *
 * Each process puts a claim with a unique name into the lock, and owns the lock if there is no other. It removes claims only
 * by their names, so it can never remove that of a successor.
 *
 * @param lock the path of a folder that exists while the work runs
 */
export function withLock<T>(lock: string, work: () => T): T {
  const claim = join(lock, `${process.pid}-${randomUUID()}`);
  while (!tryToLock(lock, claim)) sleep(randomInt(RETRY_WITHIN_MS));
  try {
    return work();
  } finally {
    removeClaim(claim);
    try {
      rmdirSync(lock);
    } catch (error) {
      ignoreCodes("ENOTEMPTY", "ENOENT")(error);
    }
  }
}

function tryToLock(lock: string, claim: string): boolean {
  try {
    mkdirSync(claim, { recursive: true });
  } catch (error) {
    // The previous owner has just removed the empty lock.
    return ignoreCodes("ENOENT")(error) ?? false;
  }
  const others = readdirSync(lock).filter((name) => join(lock, name) !== claim);
  if (others.length === 0) return true;
  removeClaim(claim);
  for (const name of others) {
    if (isAbandoned(lock, name)) removeClaim(join(lock, name));
  }
  return false;
}

function isAbandoned(lock: string, name: string): boolean {
  const claimedAt = statSync(join(lock, name), { throwIfNoEntry: false })?.mtimeMs ?? Date.now();
  // The clock may have been set back in the meantime.
  const ageMs = Math.abs(Date.now() - claimedAt);
  const pid = parseInt(name);
  // In a container, a new process often gets the id of the killed one.
  const isAlive = pid !== process.pid && isProcessRunning(pid);
  return ageMs > (isAlive ? STALE_AFTER_MS : DEAD_AFTER_MS);
}

const removeClaim = (claim: string) => rmSync(claim, { recursive: true, force: true });

const sleep = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

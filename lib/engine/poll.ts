/** Waits for a condition by polling. The maintained libraries for this are larger and support only ESM. */
import { setTimeout as delay } from "node:timers/promises";

export interface PollOptions {
  everyMs: number;
  /** Longest wait. `read` runs at least once, even if no time is left. */
  withinMs: number;
  /** Aborts the wait with an AbortError, after the current `read` has finished. */
  signal?: AbortSignal;
}

/**
 * Calls `read` until `isDone` accepts its result or the time is up.
 *
 * @param read gets the remaining time in ms; if it throws, so does this function
 * @returns the last result of `read`, also after a timeout
 */
export async function poll<T>(
  read: (remainingMs: number) => Promise<T>,
  isDone: (result: T) => boolean,
  { everyMs, withinMs, signal }: PollOptions,
): Promise<T> {
  const deadline = performance.now() + withinMs;
  for (;;) {
    const result = await read(deadline - performance.now());
    if (isDone(result) || performance.now() > deadline) return result;
    await delay(everyMs, undefined, { signal });
  }
}

import { poll } from "../../../../lib/engine/poll";
import { useFakeClock } from "../../../support/mocks/fakeClock";

useFakeClock();

const options = { everyMs: 1, withinMs: 10_000 };

/** Returns a function that returns 1, then 2, then 3, … */
function count(): () => Promise<number> {
  let seen = 0;
  return async () => ++seen;
}

test("poll returns when the condition is true", async () => {
  expect(await poll(count(), (seen) => seen === 3, options)).toBe(3);
});

test("after the time limit, poll returns the last value, and it always makes at least one call", async () => {
  expect(await poll(count(), () => false, { ...options, withinMs: -1 })).toBe(1);
  const last = await poll(count(), () => false, { everyMs: 50, withinMs: 300 });
  expect(last).toBeGreaterThan(1);
});

test("each call gets the remaining time", async () => {
  const left: number[] = [];
  const read = async (leftMs: number) => left.push(leftMs);
  await poll(read, (reads) => reads === 2, options);
  expect(left[0]).toBeGreaterThan(left[1]);
  expect(left[1]).toBeGreaterThan(0);
});

test("an error or an abort stops poll immediately", async () => {
  const read = async () => Promise.reject(new Error("broken"));
  await expect(poll(read, Boolean, options)).rejects.toThrow("broken");
  const interruption = new AbortController();
  const waiting = poll(count(), () => false, { ...options, signal: interruption.signal });
  interruption.abort();
  await expect(waiting).rejects.toThrow(/aborted/);
});

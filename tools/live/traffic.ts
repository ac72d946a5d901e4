/** Computes traffic from two samples of HAProxy's counters. */
import type { Counters, Sample } from "../../lib/haproxy/protocol/watch";
import type { Traffic } from "./pageData";

/** The increase of a counter, which a new HAProxy process resets to 0. */
const increase = (before = 0, now: number) => (now < before ? now : now - before);

export const diffTrafficCounters = (before?: Counters, after?: Counters): Traffic => ({
  requests: increase(before?.requests, after?.requests ?? 0),
  errors: increase(before?.errors, after?.errors ?? 0),
});

/** @param buckets a histogram of response times in ascending order, in which each bucket covers the next 5 ms */
function findP95(buckets: { ms: number; count: number }[]): number | undefined {
  let remaining = 0.95 * buckets.reduce((sum, { count }) => sum + count, 0);
  for (const { ms, count } of buckets) {
    remaining -= count;
    if (remaining <= 0) return ms + 5;
  }
  return undefined;
}

/** The traffic of the whole site. */
export function compareSamples(before: Sample, after: Sample): Traffic {
  const buckets = Object.entries(after.times)
    .map(([ms, count]) => ({ ms: Number(ms), count: increase(before.times[ms], count) }))
    .filter(({ count }) => count > 0)
    .sort((a, b) => a.ms - b.ms);
  return { ...diffTrafficCounters(before.frontend, after.frontend), p95: findP95(buckets) };
}

/** Compares two error rates, for the canary check and for the alert after a release. */
import type { Count } from "../../../lib/haproxy/protocol/watch";

const NOTHING: Count = { requests: 0, failed: 0 };

export const sum = (counts: Count[]): Count =>
  counts.reduce(
    (a, b) => ({ requests: a.requests + b.requests, failed: a.failed + b.failed }),
    NOTHING,
  );

/** What HAProxy has counted between two moments. After a crash, it begins at 0. */
export function countBetween(before: Count = NOTHING, now: Count = NOTHING): Count {
  const start = now.requests < before.requests ? NOTHING : before;
  const requests = now.requests - start.requests;
  return { requests, failed: Math.min(now.failed - start.failed, requests) };
}

export const rateOf = ({ failed, requests }: Count) => failed / Math.max(requests, 1);
export const percent = (count: Count) => `${(100 * rateOf(count)).toFixed(1)} %`;

/** Fewer failures can be one visitor who tries again. */
const LEAST_FAILED = 5;
/** The natural logarithm of the likelihood ratio. By chance, about one of 30,000 equal rates looks so much worse. */
const LEAST_EVIDENCE = 8;

/** The logarithm of a count's probability, if its rate is the true one. */
const logLikelihood = ({ requests, failed }: Count) =>
  [failed, requests - failed].reduce((all, it) => all + (it && it * Math.log(it / requests)), 0);

/** Whether the error rate is at least twice the other one, and not by chance (a G-test). */
export function isWorse(now: Count, other: Count): boolean {
  const evidence = logLikelihood(now) + logLikelihood(other) - logLikelihood(sum([now, other]));
  const isTwice = rateOf(now) >= 2 * rateOf(other);
  return now.failed >= LEAST_FAILED && isTwice && evidence > LEAST_EVIDENCE;
}

/** Compares two error rates, for the canary check and for the alert after a release. */
import type { Count } from "../../../lib/haproxy/protocol/update";

const ZERO: Count = { requests: 0, failed: 0 };

export const sum = (counts: Count[]): Count =>
  counts.reduce(
    (a, b) => ({ requests: a.requests + b.requests, failed: a.failed + b.failed }),
    ZERO,
  );

/** The difference between two readings of HAProxy's counters. After a crash, the counters restart at 0. */
export function subtractCounts(before: Count = ZERO, now: Count = ZERO): Count {
  const start = now.requests < before.requests ? ZERO : before;
  const requests = now.requests - start.requests;
  return { requests, failed: Math.min(now.failed - start.failed, requests) };
}

export const rateOf = ({ failed, requests }: Count) => failed / Math.max(requests, 1);
export const percent = (count: Count) => `${(100 * rateOf(count)).toFixed(1)} %`;

/** Fewer failures could come from a single visitor who retries. */
const MIN_FAILED = 5;
/** Threshold for the log-likelihood ratio. About one in 30,000 comparisons of equal rates exceeds it by chance. */
const MIN_EVIDENCE = 8;

/** The log-likelihood of a count, assuming that its observed error rate is the true one. */
function logLikelihood({ requests, failed }: Count): number {
  const term = (count: number) => (count ? count * Math.log(count / requests) : 0);
  return term(failed) + term(requests - failed);
}

/** Whether the error rate is at least twice the other one, and not by chance (a G-test). */
export function isWorse(now: Count, other: Count): boolean {
  const evidence = logLikelihood(now) + logLikelihood(other) - logLikelihood(sum([now, other]));
  const isTwice = rateOf(now) >= 2 * rateOf(other);
  return now.failed >= MIN_FAILED && isTwice && evidence > MIN_EVIDENCE;
}

/** Decides when to order a certificate, and formats its problems. Pure functions; all times are in ms. */

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
/** Let's Encrypt allows five failed orders of a name per hour. */
const FAILURES_PER_HOUR = 4;
/** Let's Encrypt blocks a name after 1,152 failures without a success. */
const MAX_BACKOFF = 24 * HOUR;
/** Enough failures to reach the maximum backoff, which starts at a minute and doubles 11 times. */
export const REMEMBERED_FAILURES = 12;
/** Certificates with a shorter lifetime are renewed earlier, to leave enough time for retries. */
const SHORT_LIFETIME = 10 * 24 * HOUR;

/** What the balancer knows about the certificate of one host name. */
export interface Certificate {
  /** The validity period; absent if there is no certificate. */
  valid?: { from: number; to: number };
  /** ACME directory of the certificate authority that issued the certificate. */
  server?: string;
  /** Times of the failed orders since the certificate was issued. */
  failures: number[];
  /** Why the last order failed. */
  problem?: string;
  /** The certificate authority accepts no order before this time. */
  notBefore?: number;
  /** ACME directory of the certificate authority that has set `notBefore`. Absent in older records. */
  limitedBy?: string;
}

/** When a certificate is renewed: after two thirds of its lifetime, or after half of a short lifetime. */
const renewAt = ({ from, to }: Required<Certificate>["valid"]) =>
  from + (to - from) * (to - from < SHORT_LIFETIME ? 1 / 2 : 2 / 3);

/**
 * The time of the next order.
 *
 * @param requestedAt time of the last update, which skips the backoff
 */
export function planOrder(
  { valid, server, failures, limitedBy, notBefore = 0 }: Certificate,
  wantedServer: string,
  requestedAt: number,
): number {
  const due = valid && server === wantedServer ? renewAt(valid) : 0;
  const last = failures.at(-1) ?? 0;
  const backoff = Math.min(MINUTE * 2 ** (failures.length - 1), MAX_BACKOFF);
  const limit = (failures.at(-FAILURES_PER_HOUR) ?? -HOUR) + HOUR;
  const retryAfter = (limitedBy ?? wantedServer) === wantedServer ? notBefore : 0;
  return Math.max(due, limit, retryAfter, last < requestedAt ? 0 : last + backoff);
}

/** Formats a warning if the certificate of a name is missing, expired or about to expire. */
export function formatCertificateProblem(
  name: string,
  certificate: Certificate,
  next: number,
  now: number,
): string | undefined {
  const { valid, problem } = certificate;
  // Warn only when half of the renewal period has passed.
  if (valid && now < (renewAt(valid) + valid.to) / 2) return undefined;
  let state = "has no certificate yet";
  if (valid) {
    const day = new Date(valid.to).toISOString().slice(0, 10);
    state = `has a certificate that ${valid.to < now ? "expired" : "expires"} on ${day}`;
  }
  if (problem === undefined || next <= now) return `${name} ${state}, and its order is under way`;
  const time = new Date(next).toISOString().slice(0, 16).replace("T", " ");
  return `${name} ${state}: ${problem}. The balancer tries again at ${time} UTC`;
}

/** Extracts the reason for a failed order from the messages of the certificate authority or of curl. */
export function findOrderFailureReason(output: string): string {
  const [, detail] = /"detail"\]?\s*:?\s*("(?:[^"\\]|\\.)*")/.exec(output) ?? [];
  const reason = detail
    ? (JSON.parse(detail) as string)
    : (/^curl: \(\d+\) (.*)/m.exec(output) ?? /^ *(?:\+ )?ERROR: (.*)/m.exec(output))?.[1];
  return (reason ?? output.trim().split("\n").at(-1) ?? "")
    .replace(/[^ -~]+/g, " ")
    .slice(0, 400)
    .replace(/\.$/, "");
}

/** The delay that the certificate authority requests with the header Retry-After. */
export const findRetryAfterMs = (output: string) =>
  1000 * Number(/^retry-after: *(\d+)/im.exec(output)?.[1] ?? 0);

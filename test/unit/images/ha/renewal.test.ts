import {
  formatCertificateProblem,
  findOrderFailureReason,
  findRetryAfterMs,
  planOrder,
  REMEMBERED_FAILURES,
  type Certificate,
} from "../../../../images/ha/src/renewal";

const MINUTE = 60_000;
const DAY = 86_400_000;
const NOW = Date.parse("2030-01-01T12:00:00Z");
const SERVER = "https://authority.test";
/** A certificate that has used up this fraction of its lifetime. */
const issued = (days: number, fraction: number): Certificate => {
  const from = NOW - fraction * days * DAY;
  return { valid: { from, to: from + days * DAY }, server: SERVER, failures: [] };
};
const failed = (...minutesAgo: number[]): Certificate => ({
  failures: minutesAgo.map((minutes) => NOW - minutes * MINUTE),
});

test.each<[string, Certificate, number, number]>([
  ["no certificate", failed(), 0, -Infinity],
  ["a new certificate", issued(90, 0), 0, 60 * DAY],
  ["a six-day certificate", issued(6, 0.25), 0, 1.5 * DAY],
  ["a certificate past two thirds of its lifetime", issued(90, 0.7), 0, -Infinity],
  [
    "a certificate from another issuer",
    { ...issued(90, 0), server: "https://other.test" },
    0,
    -Infinity,
  ],
  ["one failure", failed(0), 0, MINUTE],
  ["three failures", failed(3, 2, 0), 0, 4 * MINUTE],
  ["four failures in an hour", failed(30, 29, 25, 0), 0, 30 * MINUTE],
  ["many failures", failed(...Array<number>(REMEMBERED_FAILURES).fill(0)), 0, DAY],
  ["a failure before an update", failed(1), NOW, -Infinity],
  ["four failures before an update", failed(30, 20, 10, 1), NOW, 30 * MINUTE],
  ["a Retry-After header", { ...failed(1), notBefore: NOW + DAY, limitedBy: SERVER }, NOW, DAY],
  ["Retry-After in an older record", { ...failed(1), notBefore: NOW + DAY }, NOW, DAY],
  [
    "Retry-After from another issuer",
    { ...failed(1), notBefore: NOW + DAY, limitedBy: "https://other.test" },
    NOW,
    -Infinity,
  ],
])("with %s, the next order comes at the right time", (_, certificate, requestedAt, wait) => {
  const next = planOrder(certificate, SERVER, requestedAt);
  if (wait > 0) expect(next - NOW).toBeCloseTo(wait, -1);
  else expect(next).toBeLessThanOrEqual(NOW);
});

test.each<[string, Certificate, string | undefined]>([
  ["a valid certificate", issued(90, 0.1), undefined],
  ["a failed renewal in good time", { ...issued(90, 0.7), problem: "busy" }, undefined],
  [
    "a failed renewal of a short-lived certificate in good time",
    { ...issued(6, 0.7), problem: "busy" },
    undefined,
  ],
  [
    "a renewal that fails for weeks",
    { ...issued(90, 0.9), problem: "busy" },
    "a.test has a certificate that expires on 2030-01-10: busy. The balancer tries again at 2030-01-01 12:01 UTC",
  ],
  ["the first order", failed(), "a.test has no certificate yet, and its order is under way"],
])("the warning for %s", (_, certificate, text) => {
  expect(formatCertificateProblem("a.test", certificate, NOW + MINUTE, NOW)).toBe(text);
});

test.each([
  [
    'ERROR: (result: ["type"]\t"x"\n["error","detail"]\t"no \\"A\\" record\\u001b[1m."\n',
    'no "A" record [1m',
  ],
  ['Details:\nHTTP/2 429\nretry-after: 60\n{"detail": "too many orders"}\n', "too many orders"],
  ["ERROR: curl returned with 7\ncurl: (7) Connection refused\n", "Connection refused"],
  ["# INFO: x\nERROR: the disk is full\n", "the disk is full"],
])("the reason in %j is found", (output, reason) => {
  expect(findOrderFailureReason(output)).toBe(reason);
  expect(findRetryAfterMs(output)).toBe(output.includes("retry-after") ? 60_000 : 0);
});

import { stripVTControlCharacters } from "node:util";

/** Where access logs have the status, from the most certain place to the least. */
const STATUS_PATTERNS = [
  /HTTP\/1\.[01]"? (\d{3})\b/,
  /(?:status_?(?:code)?|\bcode)"?[:=] ?"?(\d{3})\b/i,
  /\[(\d{3})\]: GET /,
  /\s([1-5]\d\d)(?=\s|$)(?! (ms|bytes))/,
];

/** Rails and Fastify also log a request when it arrives, without a status. */
const REQUEST_START = /\bGET\b|\?health-check|"health-check" ?=>/;
const FAILURE = /error|fail|exception|refused|unavailable|timed? ?out/i;

/** Whether a line only logs a health check with an expected status. Its user agent or URL contains `health-check`. */
export function isCheckLine(line: string, isExpected: (status: number) => boolean, path = "") {
  const text = stripVTControlCharacters(line);
  const hasPath = path.length > 1 && text.includes(`GET ${path} `);
  if (!hasPath && !text.includes("health-check")) return false;
  const status = STATUS_PATTERNS.map((pattern) => pattern.exec(text)?.[1]).find(Boolean);
  return status ? isExpected(Number(status)) : REQUEST_START.test(text) && !FAILURE.test(text);
}

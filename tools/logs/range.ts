/** Which lines of each container `logs` shows. The options mean what they mean for `docker logs`. */
import { UsageError } from "../cli/usageError";

export const DEFAULT_LINES = 200;

export interface Range {
  /** Unix time in seconds, which may have a fraction. Both ends are included. */
  since: number;
  until: number;
  /** The last lines within that period. */
  count: number;
}

/** Docker has no days. */
const UNIT_SECONDS = { ns: 1e-9, us: 1e-6, µs: 1e-6, ms: 1e-3, s: 1, m: 60, h: 3600, d: 86_400 };
const DURATION_PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h|d)/gy;

/** @returns seconds; undefined unless the text is a duration such as `1h30m` */
function parseDuration(text: string): number | undefined {
  if (text === "" || text.replace(DURATION_PART, "") !== "") return undefined;
  let seconds = 0;
  for (const [, amount, unit] of text.matchAll(DURATION_PART)) {
    seconds += Number(amount) * UNIT_SECONDS[unit as keyof typeof UNIT_SECONDS];
  }
  return seconds;
}

/** @throws RangeError unless the text is a date in ISO format, with or without a time and a zone */
function parseDate(text: string): Temporal.Instant {
  const [, date, time, zone] =
    /^(\d{4}-\d\d-\d\d)(?:[T ]([\d:.]+))?(Z|[+-][\d:]+)?$/i.exec(text) ?? [];
  const local = `${date}T${time ?? "00"}`;
  if (zone) return Temporal.Instant.from(local + zone);
  return Temporal.PlainDateTime.from(local).toZonedDateTime(Temporal.Now.timeZoneId()).toInstant();
}

/**
 * @param option its name, for an error
 * @returns Unix time in seconds
 * @throws UsageError unless the text is a duration before now, a date or a Unix time
 */
export function parseTime(option: string, text: string, now = Date.now()): number {
  // A shorter number is more likely a duration without its unit.
  if (/^(0|\d{9,11})(\.\d+)?$/.test(text)) return Number(text);
  const duration = parseDuration(text);
  if (duration !== undefined) return Math.max(0, now / 1000 - duration);
  try {
    return Math.max(0, parseDate(text).epochMilliseconds / 1000);
  } catch (cause) {
    const example = Temporal.Now.plainDateISO().subtract({ days: 1 }).toString();
    throw new UsageError(
      `${option}: got ${text}, expected a duration such as 1h30m or 2d,\n` +
        `a date such as ${example} or ${example}T15:00, or a Unix time`,
      { cause },
    );
  }
}

/** @throws UsageError for an invalid value */
export function parseRange(
  { since, tail, until }: Partial<Record<"since" | "tail" | "until", string>>,
  now = Date.now(),
): Range {
  tail ??= (since ?? until) === undefined ? String(DEFAULT_LINES) : "all";
  if (!/^(\d{1,9}|all)$/.test(tail)) {
    throw new UsageError(`--tail: got ${tail}, expected a number of lines, or all`);
  }
  const range = {
    since: since === undefined ? 0 : parseTime("--since", since, now),
    until: until === undefined ? Infinity : parseTime("--until", until, now),
    count: tail === "all" ? Infinity : Number(tail),
  };
  if (range.until < range.since) {
    throw new UsageError(`--until: got ${until}, expected a later time than --since ${since}`);
  }
  return range;
}

/** The end of the period in the engine's format, so that it can be compared with the time of a line. */
export const formatEnd = ({ until }: Range): string =>
  until === Infinity ? "9999" : new Date(until * 1000).toISOString().replace("Z", "000000Z");

/** Parses, filters and formats single log lines. Pure functions. */
import { styleText } from "node:util";
import { isCheckLine } from "../../lib/engine/checkLines";
import { isHealthyStatus } from "../../lib/haproxy/serverStatus";
import { DEFAULT_APP_HEALTH, HEALTH_PATH_STATUS } from "../../lib/plan/app";

/** The timestamp that s6 writes before the process name in each log line. It duplicates the engine's timestamp. */
const S6_TIMESTAMP = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+ +(?=(app|serf|haproxy|configurator): )/;

/** The same for the time in a line of the balancer's access log. */
const REQUEST_TIME = /(?<=^haproxy: \S+) \[\d\d\/\w{3}\/[\d:.]+\](?= [A-Z]+ ")/;

const COLOURS = ["cyan", "yellow", "green", "magenta", "blue", "red"] as const;
const NODE_NUMBER = /\d+$/;

export interface LogLine {
  /** RFC 3339 with nanoseconds, so that times can be compared as strings. */
  time: string;
  /** The container's name within the site, such as `s1`. */
  name: string;
  text: string;
}

/** @param line in the engine's format: a timestamp, a space, and the container's output */
export function parseLine(name: string, line: string): LogLine {
  const [time] = line.split(" ", 1);
  const text = line.slice(time.length + 1);
  return { name, time, text: text.replace(S6_TIMESTAMP, "").replace(REQUEST_TIME, "") };
}

/** @param path the setting `healthPath` */
export function isPassedCheck({ text }: LogLine, path = ""): boolean {
  // No health check passes a frontend, so HAProxy logs only visitors, whatever path they request.
  if (text.startsWith("haproxy: ")) return false;
  const isDefaultCheck = path === "" || text.includes(DEFAULT_APP_HEALTH.path);
  const expected = isDefaultCheck ? DEFAULT_APP_HEALTH.status : HEALTH_PATH_STATUS;
  return isCheckLine(text, (status) => isHealthyStatus(status, expected), path);
}

export function byTime(a: LogLine, b: LogLine): number {
  if (a.time === b.time) return 0;
  return a.time < b.time ? -1 : 1;
}

const pad = (number: number, length = 2) => String(number).padStart(length, "0");

const formatDay = (at: Date) =>
  `${at.getFullYear()}-${pad(at.getMonth() + 1)}-${pad(at.getDate())}`;

/** In local time, such as `15:04:05.678`. A time that is not from today has its date. */
export function formatTime(time: string, now = new Date()): string {
  const at = new Date(time);
  const clock = `${pad(at.getHours())}:${pad(at.getMinutes())}:${pad(at.getSeconds())}.${pad(at.getMilliseconds(), 3)}`;
  const day = formatDay(at);
  return day === formatDay(now) ? clock : `${day} ${clock}`;
}

/**
 * @param width of the column with the names
 * @param hasTimestamps whether each line gets the engine's own timestamp
 */
export function createFormatter(width: number, hasTimestamps: boolean): (line: LogLine) => string {
  // A full log has a million lines, which is too many to style each of them.
  const [dim, undim] = styleText("dim", "|").split("|");
  const labels = new Map<string, string>();
  const toLabel = (name: string) => {
    const number = Number(NODE_NUMBER.exec(name) ?? 0);
    return styleText(COLOURS[number % COLOURS.length], name.padEnd(width));
  };
  return ({ name, text, time }) => {
    const label = labels.getOrInsertComputed(name, toLabel);
    return `${dim}${hasTimestamps ? time : formatTime(time)}${undim} ${label}  ${text}`;
  };
}

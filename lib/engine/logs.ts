/** Reads container logs, as `docker logs` does. */
import type Docker from "dockerode";
import { isCheckLine } from "./checkLines";
import { ignoreEngineError } from "./errors";
import { Lines, readOutputChunks } from "./output";

interface LogOptions {
  /** A number of lines. */
  tail?: number;
  /** Unix time in seconds, which may have a fraction. */
  since?: number;
  until?: number;
  timestamps?: boolean;
  /** Waits for new output until the container stops. */
  follow?: boolean;
  abortSignal?: AbortSignal;
}

async function* readOutput(container: Docker.Container, options: LogOptions) {
  const query = { stdout: true, stderr: true, ...options };
  // dockerode's overloads need a constant `follow`.
  const response: unknown = await container.logs(query as typeof query & { follow: true });
  yield* readOutputChunks(
    Buffer.isBuffer(response) ? [response] : (response as NodeJS.ReadableStream),
  );
}

/**
 * Calls `onLine` with each line of a log, prefixed with the engine's timestamp and a space.
 *
 * Docker splits a line of more than 16 KiB into parts, and puts a timestamp before each part.
 */
export async function readTimedLines(
  container: Docker.Container,
  options: LogOptions,
  onLine: (line: string) => void,
): Promise<void> {
  const splitters = [0, 1, 2].map(() => new Lines(onLine));
  for await (const { stream, text } of readOutput(container, { ...options, timestamps: true })) {
    const isNextPart = stream > 0 && splitters[stream].hasPartialLine;
    splitters[stream].take(isNextPart ? text.slice(text.indexOf(" ") + 1) : text);
  }
  for (const splitter of splitters) splitter.end();
}

export async function readLogs(
  container: Docker.Container,
  options: LogOptions = {},
): Promise<string> {
  let log = "";
  for await (const { text } of readOutput(container, options)) log += text;
  return log;
}

const READ_LINES = 200;
const LAST_LINES = 10;
/** In images with s6, a log line begins with a timestamp and the process name. The agent mostly adds its own time. */
export const PROCESSES = { app: "application", serf: "gossip agent", haproxy: "HAProxy" };
export type Process = keyof typeof PROCESSES;
const PREFIX = /^(?:[-\d]+ [:.\d]+ +|(?=serf: +\d{4}\/))(app|serf|haproxy): /;

/** A line of a stack trace that follows its error, as in Node.js, Java and Ruby. */
const STACK_FRAME = /^\s+at |:\d+:in [`'][^']*'$/;
/** gunicorn follows an application's error with tracebacks of its own, which would fill the last lines. */
const PYTHON_LIBRARY_FRAME = /^ {2}File "(<frozen |.*\/lib\/python).*\n( {4}.*\n)*/gm;
const PYTHON_HEADING = /^(Traceback \(most recent|During handling of the above).*/gm;

/** Patterns for a line that explains a failure, most specific first. The first pattern that matches any line wins. */
const REASONS = [/^[\w.]*(Error|Exception)\b/, /error|exception|fatal|panic/i, /./];

/** Even failed checks explain nothing, and come once a second. */
const isRequestLine = (line: string) => isCheckLine(line, () => true) || line.includes(" 200 ");

/**
 * The last lines that a process in a node has logged, without health checks, successful requests and stack traces. A
 * line about a health check stays if it reports an error.
 */
export async function readLastLines(
  container: Docker.Container,
  process: Process = "app",
  period: Pick<LogOptions, "since" | "until" | "abortSignal"> = {},
): Promise<string[]> {
  const log =
    (await readLogs(container, { tail: READ_LINES, ...period }).catch(ignoreEngineError)) ?? "";
  const lines = log.replace(PYTHON_LIBRARY_FRAME, "").replace(PYTHON_HEADING, "").split("\n");
  const hasNames = lines.some((line) => PREFIX.test(line));
  return lines
    .filter((line) => !hasNames || PREFIX.exec(line)?.[1] === process)
    .filter((line) => !isRequestLine(line) || REASONS[1].test(line))
    .map((line) => line.replace(PREFIX, "").trimEnd().replace(/\p{C}/gu, "?"))
    .filter((line) => /[\p{L}\p{N}]/u.test(line) && !STACK_FRAME.test(line))
    .filter((line, i, kept) => line !== kept[i - 1])
    .slice(-LAST_LINES);
}

/** The cause of a crash is in the log within this time before the exit. */
const BEFORE_CRASH_S = 10;

/** Like {@link readLastLines}, but only since the container's start or its last crash, unless it has been silent since. */
export async function readLastRun(
  container: Docker.Container,
  process?: Process,
): Promise<string[]> {
  const info = await container.inspect().catch(ignoreEngineError);
  if (!info) return [];
  const { FinishedAt, StartedAt } = info.State;
  const since =
    info.RestartCount > 0
      ? Date.parse(FinishedAt) / 1000 - BEFORE_CRASH_S
      : Date.parse(StartedAt) / 1000;
  // Docker records the start only after the process has begun to log.
  const lines = await readLastLines(container, process, { since: Math.floor(since) - 1 });
  return lines.length > 0 ? lines : readLastLines(container, process);
}

/** A node's last lines, as a part of an error message. */
export const formatLog = (node: string, lines: string[]): string[] =>
  lines.length > 0
    ? [`The log of ${node} ends with:`, ...lines.map((line) => `  ${line}`)]
    : [`Docker has no log lines of ${node} that explain it.`];

/** The last error that a process in a node has logged, or its last line. */
export async function readLastLoggedError(
  container: Docker.Container,
  process?: Process,
): Promise<string | undefined> {
  const lines = await readLastRun(container, process);
  return REASONS.flatMap((reason) => lines.findLast((line) => reason.test(line)) ?? [])[0];
}

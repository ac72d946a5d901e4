import { setMaxListeners } from "node:events";
import { statSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { styleText } from "node:util";
import type Docker from "dockerode";
import { isCheckLine } from "../lib/engine/checkLines";
import { connectDocker, ignoreNotFound, liftConnectionLimit } from "../lib/engine/connect";
import { formatStoppedHint } from "../lib/engine/containerState";
import { ignoreAbort, ignoreCodes, ignoreEngineError } from "../lib/engine/errors";
import { runInContainer } from "../lib/engine/exec";
import { readTimedLines } from "../lib/engine/logs";
import { isHealthyStatus } from "../lib/haproxy/serverStatus";
import { DEFAULT_APP_HEALTH, HEALTH_PATH_STATUS } from "../lib/plan/app";
import { suffixOf } from "../lib/settings/nodeName";
import { readObject } from "../lib/settings/settingKinds";
import { formatSet } from "../lib/settings/hints";
import { rejectedLogOf } from "../rollout/resources/rejectedLog";
import { toLogSource } from "../swarm/tasks";
import { command, STACK, type Values } from "./cli/command";
import { UsageError } from "./cli/usageError";
import type { CommandContext } from "./cli/context";
import { EVERY_KIND } from "./cli/scope";
import type { LabContainer } from "../lib/status/containers";
import type { SiteInventory } from "./site/inventory";
import { findLab, findLabIfRunning } from "./site/lab";
import type { Stack } from "./stack/stack";

const LINES = 200;

/** Interval at which `--follow` looks for new and restarted containers, ms. */
const DISCOVER_EVERY_MS = 500;

/** The timestamp that s6 writes before the process name in each log line. It duplicates the engine's timestamp. */
const S6_TIMESTAMP = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+ +(?=(app|serf|haproxy|configurator): )/;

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
  return { name, time, text: line.slice(time.length + 1).replace(S6_TIMESTAMP, "") };
}

/**
 * Converts a duration such as `5m` to the Unix time that long ago, in seconds.
 *
 * @throws UsageError if the text is not a number and a unit
 */
export function parseSince(text: string, now = Date.now()): number {
  const [, amount, unit] = /^(\d+)([smhd])$/.exec(text) ?? [];
  if (!amount) {
    throw new UsageError(`--since: got ${text}, expected a time such as 30s, 5m, 2h or 1d`);
  }
  const seconds = { s: 1, m: 60, h: 3600, d: 86_400 }[unit as "s" | "m" | "h" | "d"];
  return Math.floor(now / 1000) - Number(amount) * seconds;
}

/** Which lines of each container are shown. */
interface Range {
  /** Unix time in seconds. */
  since: number;
  count: number;
}

/** @throws UsageError for an invalid value */
export function parseRange({ since, tail }: { since?: string; tail?: string }): Range {
  tail ??= since === undefined ? String(LINES) : "all";
  if (!/^(\d{1,9}|all)$/.test(tail)) {
    throw new UsageError(`--tail: got ${tail}, expected a number of lines, or all`);
  }
  return {
    since: since === undefined ? 0 : parseSince(since),
    count: tail === "all" ? Infinity : Number(tail),
  };
}

/** @param path the setting `healthPath` */
export function isPassedCheck({ text }: LogLine, path = ""): boolean {
  const isDefaultCheck = path === "" || text.includes(DEFAULT_APP_HEALTH.path);
  const expected = isDefaultCheck ? DEFAULT_APP_HEALTH.status : HEALTH_PATH_STATUS;
  return isCheckLine(text, (status) => isHealthyStatus(status, expected), path);
}

function format({ time, name, text }: LogLine, width: number): string {
  const at = new Date(time);
  const clock = `${at.toTimeString().slice(0, 8)}.${String(at.getMilliseconds()).padStart(3, "0")}`;
  const number = Number(NODE_NUMBER.exec(name) ?? 0);
  const colour = COLOURS[number % COLOURS.length];
  return `${styleText("dim", clock)} ${styleText(colour, name.padEnd(width))}  ${text}`;
}

type LogSource = Pick<LabContainer, "id" | "name" | "state" | "task">;

/** The site's containers, a Swarm's exited tasks, and the containers of the other compose services. */
const listSources = ({ containers, exited = [], services = [] }: SiteInventory): LogSource[] => [
  ...containers,
  ...exited,
  ...services,
];

/** On a Swarm, the manager also has the logs of the other engines. */
function findSource({ id, task }: LogSource): Docker.Container {
  return task ? toLogSource(task) : connectDocker().getContainer(id);
}

/** Prints the last lines of each collected file, with the name of the container before each line. */
const READ_CENTRAL = `cd /var/log/central && ls | sed -n 's/[.]log.*//p' | sort -u | while read -r name; do
  cat "./$name.log.1" "./$name.log" 2>/dev/null | tail -n "$1" | grep -aH --label="$name" ""
done`;

/** Name, date, time and text of a collected line. */
const CENTRAL_LINE = /^([^:]+):(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d\.\d+) {2}(.*)$/;

/** @param output the lines of the collected files, each after the name of its container and a colon */
export function parseCentralLines(output: string): LogLine[] {
  return output.split("\n").flatMap((line) => {
    const [, name, date, time, text] = CENTRAL_LINE.exec(line) ?? [];
    return name ? [{ name, time: `${date}T${time}Z`, text }] : [];
  });
}

/**
 * The collected lines of all containers, also of removed ones.
 *
 * @throws Error with the command that helps, if the collector cannot be read
 */
async function readCentralLines(
  { stack, collector }: SiteInventory,
  { count, since }: Range,
): Promise<LogLine[]> {
  if (collector === undefined) {
    throw new Error(
      "the site has no log collector; create it with: " +
        formatSet("centralLogs", true, { stack, deploys: true }),
    );
  }
  const { id, containerName, engine, isElsewhere, state } = collector;
  if (isElsewhere) {
    throw new Error(`the log collector runs on ${engine}; set DOCKER_HOST to this engine`);
  }
  if (state !== "running") {
    throw new Error(`the log collector ${formatStoppedHint(containerName, state, stack)}`);
  }
  const command = ["sh", "-c", READ_CENTRAL, "sh", count === Infinity ? "+1" : String(count)];
  const { stdout } = await runInContainer(connectDocker().getContainer(id), command);
  const first = new Date(since * 1000).toISOString();
  return parseCentralLines(stdout).filter(({ time }) => time >= first);
}

/**
 * The lines that a container has written so far. Health checks can fill most of a log, so the tail grows until it has
 * enough wanted lines.
 */
async function readLines(
  container: LogSource,
  { count, since }: Range,
  isWanted: (line: LogLine) => boolean,
): Promise<LogLine[]> {
  for (let tail = count; ; tail *= 8) {
    const unfiltered: LogLine[] = [];
    const collect = (line: string) => unfiltered.push(parseLine(container.name, line));
    await readTimedLines(
      findSource(container),
      tail === Infinity ? { since } : { since, tail },
      collect,
    );
    const lines = unfiltered.filter(isWanted);
    if (lines.length >= count || unfiltered.length < tail) return lines.slice(-count);
  }
}

/** Whether the user has asked for the container with this name. */
type Selection = (name: string) => boolean;

/** The names of the web service's nodes. Those of a service in `routes` contain the service's name. */
const WEB_NODE = /^(s|spare)\d+$/;

/** @param wanted names of containers and services; none for all. A service selects all its nodes. */
export function createSelection(wanted: string[], web?: string): Selection {
  const matches = (word: string, name: string) =>
    word === name || `.${word}` === suffixOf(name) || (word === web && WEB_NODE.test(name));
  return (name) => wanted.length === 0 || wanted.some((word) => matches(word, name));
}

/** @throws UsageError if the site has no container or service of this name */
function requireKnown(lab: SiteInventory, wanted: string[]): void {
  const names = [...new Set(listSources(lab).map(({ name }) => name))];
  if (lab.web) names.unshift(lab.web);
  const unknown = wanted.find((word) => !names.some(createSelection([word])));
  if (unknown) {
    throw new UsageError(`SERVICE, --node: got ${unknown}, expected one of: ${names.join(", ")}`);
  }
}

/**
 * Shows new lines until the signal aborts, also of containers that start later.
 *
 * @param lastTimes time of the last line of each container, by container id
 */
async function follow(
  stack: Stack,
  isChosen: Selection,
  lastTimes: Map<string, string>,
  onLine: (line: LogLine) => void,
  signal: AbortSignal,
): Promise<void> {
  // Each container keeps a connection open, and adds a listener to the signal.
  liftConnectionLimit();
  setMaxListeners(0, signal);
  const followed = new Set<string>();
  const listen = async (source: LogSource) => {
    const { id, name } = source;
    followed.add(id);
    const from = lastTimes.get(id) ?? "1970-01-01T00:00:00Z";
    lastTimes.set(id, from);
    const since = Math.floor(Date.parse(from) / 1000);
    const options = { since, follow: source.state === "running", abortSignal: signal };
    const handleLine = (text: string) => {
      const line = parseLine(name, text);
      // The engine also sends earlier lines of the same second.
      if (line.time <= from) return;
      lastTimes.set(id, line.time);
      onLine(line);
    };
    await readTimedLines(findSource(source), options, handleLine).catch(ignoreEngineError);
    followed.delete(id);
  };
  while (!signal.aborted) {
    const lab = await findLabIfRunning(stack);
    for (const source of lab ? listSources(lab) : []) {
      // A task can crash between two rounds.
      const isMissed = lab?.exited?.some(({ id }) => id === source.id) && !lastTimes.has(source.id);
      const isNew = (source.state === "running" || isMissed) && !followed.has(source.id);
      if (isNew && isChosen(source.name)) void listen(source);
    }
    await delay(DISCOVER_EVERY_MS, undefined, { signal }).catch(ignoreAbort);
  }
}

const OPTIONS = {
  follow: { short: "f", about: "also show new lines, until Ctrl-C" },
  node: {
    value: "NAME",
    isRepeated: true,
    about: "the same as SERVICE",
  },
  since: {
    value: "TIME",
    about: "only the last seconds, minutes, hours or days: 30s, 5m, 2h, 1d",
  },
  tail: {
    short: "n",
    value: "LINES",
    about: `number of lines of each container, or all; by default ${LINES}, or all with --since`,
  },
  central: {
    about:
      "read the files of the container `logs`, which also has the lines of removed containers; needs the config key centralLogs",
  },
  stack: STACK,
} as const;

function byTime(a: LogLine, b: LogLine): number {
  if (a.time === b.time) return 0;
  return a.time < b.time ? -1 : 1;
}

async function showLogs(
  values: Values<typeof OPTIONS>,
  services: string[],
  { chooser, catchInterruptions }: CommandContext,
): Promise<void> {
  const range = parseRange(values);
  const stack = await chooser.choose();
  const lab = await findLab(stack);
  if (values.central && values.follow) {
    throw new UsageError("--central shows only existing lines; use it without --follow");
  }
  const wanted = [...services, ...(values.node ?? [])];
  // The collector also has the lines of removed containers.
  if (!values.central) requireKnown(lab, wanted);
  const isChosen = createSelection(wanted, lab.web);
  // Each service can have a separate health path, such as `healthPath.api`.
  const setting = stack.readSetting("healthPath");
  const byService = readObject(setting);
  const healthPaths = byService ? Object.values(byService) : [setting ?? ""];
  const isWanted = (line: LogLine) =>
    !healthPaths.some((path) => isPassedCheck(line, String(path)));
  // A reader such as `head` may close the pipe early.
  process.stdout.on("error", (error) => ignoreCodes("EPIPE")(error) ?? process.exit(0));

  const lastTimes = new Map<string, string>();
  const read = async (source: LogSource) => {
    // A Swarm keeps removing its oldest tasks.
    const lines = (await readLines(source, range, isWanted).catch(ignoreNotFound)) ?? [];
    lastTimes.set(source.id, lines.at(-1)?.time ?? new Date().toISOString());
    return lines;
  };
  const sources = listSources(lab).filter(({ id, name }) => id !== "" && isChosen(name));
  const lines = values.central
    ? (await readCentralLines(lab, range)).filter(({ name }) => isChosen(name))
    : (await Promise.all(sources.map(read))).flat();
  const names = new Set([...lines, ...listSources(lab)].map(({ name }) => name));
  const width = Math.max(...[...names].map((name) => name.length));
  const show = (line: LogLine) => {
    if (isWanted(line)) console.log(format(line, width));
  };
  lines.sort(byTime).forEach(show);
  const rejected = rejectedLogOf(lab.id);
  if (statSync(rejected, { throwIfNoEntry: false })?.size) {
    console.error(`The log of the last rejected version: ${rejected}`);
  }
  if (values.follow) {
    await follow(stack, isChosen, lastTimes, show, catchInterruptions(["SIGINT"]));
  }
}

export default command({
  about: "Shows the last log lines of all containers, ordered by time.",
  details:
    "SERVICE is a service of the compose file, a node such as s2, or ha for the balancer. Health checks that passed are left out.",
  supports: EVERY_KIND,
  touches: [],
  operands: "[SERVICE…]",
  options: OPTIONS,
  run: showLogs,
});

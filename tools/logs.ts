import { setMaxListeners } from "node:events";
import { statSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { ignoreNotFound, liftConnectionLimit } from "../lib/engine/connect";
import { ignoreAbort, ignoreCodes, ignoreEngineError } from "../lib/engine/errors";
import { readTimedLines } from "../lib/engine/logs";
import { suffixOf } from "../lib/settings/nodeName";
import { readObject } from "../lib/settings/settingKinds";
import { rejectedLogOf } from "../rollout/resources/rejectedLog";
import { command, STACK, type Values } from "./cli/command";
import { UsageError } from "./cli/usageError";
import type { CommandContext } from "./cli/context";
import { EVERY_KIND } from "./cli/scope";
import { byTime, createFormatter, isPassedCheck, parseLine, type LogLine } from "./logs/lines";
import { DEFAULT_LINES, formatEnd, parseRange } from "./logs/range";
import { findSource, listSources, readCentralLines, readLines, type LogSource } from "./logs/read";
import type { SiteInventory } from "./site/inventory";
import { findLab, findLabIfRunning } from "./site/lab";
import type { Stack } from "./stack/stack";

/** Interval at which `--follow` looks for new and restarted containers, ms. */
const DISCOVER_EVERY_MS = 500;
/** One call of `write` for each line would take most of the command's time. */
const LINES_PER_WRITE = 2000;
/** The longest time that a timer of Node.js can wait, ms. */
const MAX_TIMER_MS = 2 ** 31 - 1;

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
    about: "from this time on, such as 1h30m, 2d or 2027-01-31T15:00",
  },
  until: { value: "TIME", about: "up to this time" },
  timestamps: { short: "t", about: "Docker's timestamps in UTC instead of the local time" },
  tail: {
    short: "n",
    value: "LINES",
    about: `for each container, or all; default ${DEFAULT_LINES}, or all of a period`,
  },
  central: {
    about:
      "read the files of the container `logs`, which also has the lines of removed containers; needs the config key centralLogs",
  },
  stack: STACK,
} as const;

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
    ? (await readCentralLines(lab, range)).filter((line) => isChosen(line.name) && isWanted(line))
    : (await Promise.all(sources.map(read))).flat();
  const names = new Set(
    [...lines, ...listSources(lab).filter(({ name }) => isChosen(name))].map(({ name }) => name),
  );
  const width = Math.max(...[...names].map((name) => name.length));
  const format = createFormatter(width, values.timestamps);
  lines.sort(byTime);
  for (let start = 0; start < lines.length; start += LINES_PER_WRITE) {
    console.log(
      lines
        .slice(start, start + LINES_PER_WRITE)
        .map(format)
        .join("\n"),
    );
  }
  const rejected = rejectedLogOf(lab.id);
  const { mtimeMs = 0, size } = statSync(rejected, { throwIfNoEntry: false }) ?? {};
  if (size && mtimeMs >= range.since * 1000 && mtimeMs <= range.until * 1000) {
    console.error(`The log of the last rejected version: ${rejected}`);
  }
  const remainingMs = Math.ceil(range.until * 1000 - Date.now());
  if (!values.follow || remainingMs <= 0) return;
  const signals = [catchInterruptions(["SIGINT"])];
  if (remainingMs < MAX_TIMER_MS) signals.push(AbortSignal.timeout(remainingMs));
  const last = formatEnd(range);
  const show = (line: LogLine) => {
    if (line.time <= last && isWanted(line)) console.log(format(line));
  };
  await follow(stack, isChosen, lastTimes, show, AbortSignal.any(signals));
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

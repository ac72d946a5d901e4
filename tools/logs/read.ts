/** Reads the lines that the containers of a site have written so far. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { formatStoppedHint } from "../../lib/engine/containerState";
import { runInContainer } from "../../lib/engine/exec";
import { readTimedLines } from "../../lib/engine/logs";
import { formatSet } from "../../lib/settings/hints";
import type { LabContainer } from "../../lib/status/containers";
import { toLogSource } from "../../swarm/tasks";
import type { SiteInventory } from "../site/inventory";
import { parseLine, type LogLine } from "./lines";
import { formatEnd, type Range } from "./range";

export type LogSource = Pick<LabContainer, "id" | "name" | "state" | "task">;

/** The site's containers, a Swarm's exited tasks, and the containers of the other compose services. */
export const listSources = ({
  containers,
  exited = [],
  services = [],
}: SiteInventory): LogSource[] => [...containers, ...exited, ...services];

/** On a Swarm, the manager also has the logs of the other engines. */
export function findSource({ id, task }: LogSource): Docker.Container {
  return task ? toLogSource(task) : connectDocker().getContainer(id);
}

const takeLast = (lines: LogLine[], count: number) =>
  lines.slice(Math.max(0, lines.length - count));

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
export async function readCentralLines(
  { stack, collector }: SiteInventory,
  range: Range,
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
  const { count, since, until } = range;
  const tail = count === Infinity || until < Infinity ? "+1" : String(count);
  const command = ["sh", "-c", READ_CENTRAL, "sh", tail];
  const { stdout } = await runInContainer(connectDocker().getContainer(id), command);
  const first = new Date(since * 1000).toISOString().replace("Z", "");
  const last = formatEnd(range);
  const lines = parseCentralLines(stdout).filter(({ time }) => time >= first && time <= last);
  const byName = Map.groupBy(lines, ({ name }) => name);
  return [...byName.values()].flatMap((own) => takeLast(own, count));
}

/**
 * The lines that a container has written so far. Health checks can fill most of a log, so the tail grows until it has
 * enough wanted lines.
 */
export async function readLines(
  container: LogSource,
  range: Range,
  isWanted: (line: LogLine) => boolean,
): Promise<LogLine[]> {
  const { count, since, until } = range;
  const last = formatEnd(range);
  // The engine would take the tail of the whole log, and only then leave out the lines after the period.
  for (let tail = until < Infinity ? Infinity : count; ; tail *= 8) {
    const lines: LogLine[] = [];
    let total = 0;
    const collect = (text: string) => {
      const line = parseLine(container.name, text);
      total++;
      // A Swarm ignores `until`.
      if (line.time <= last && isWanted(line)) lines.push(line);
    };
    const options = { since, ...(until < Infinity && { until }), ...(tail < Infinity && { tail }) };
    await readTimedLines(findSource(container), options, collect);
    if (lines.length >= count || total < tail) return takeLast(lines, count);
  }
}

/** The events of a measurement, and its results as data, as a table and as a file. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { formatTable } from "../../tools/cli/table";
import type { Exchange } from "../../tools/live/load";
import { project } from "../../tools/setup/paths";
import { LOGS } from "./evidence";

/** GET requests per second. */
export const RATE = 50;
/** Minimum time between two events. */
export const WINDOW_MS = 10_000;
/** A stop or kill is over when no request has been lost for this long. */
const QUIET_MS = 2000;
/** What the table calls the two new nodes. */
const NEW_NODES = ["A", "B"];

/** Each event is a Docker command for one of the two new nodes. */
export const EVENTS = [
  { command: "start", node: 0 },
  { command: "start", node: 1 },
  { command: "stop", node: 0 },
  { command: "kill", node: 1 },
] as const;

/** What happened to the requests between one event and the next. */
export interface EventOutcome {
  command: (typeof EVENTS)[number]["command"];
  lost: number;
  /** After a start, the time until the node's first request; otherwise until the last lost request. */
  settledMs?: number;
}

export interface Measurement {
  /** ISO 8601 timestamp. */
  at: string;
  /** How many nodes ran before the first event. */
  nodeCount: number;
  cluster: EventOutcome[];
  lab: EventOutcome[];
}

/**
 * @param exchanges in the order in which they were sent
 * @param startedAt for each event so far, ms since the load began
 */
export function summarizeEvents(exchanges: Exchange[], startedAt: number[]): EventOutcome[] {
  const firstRequests = new Map<string, number>();
  for (const { at, node } of exchanges) {
    if (node !== undefined && !firstRequests.has(node)) firstRequests.set(node, at);
  }
  const newNodeTimes = [...firstRequests.values()].filter((at) => at > startedAt[0]);
  return EVENTS.slice(0, startedAt.length).map(({ command, node }, i) => {
    const from = startedAt[i];
    const until = startedAt.at(i + 1) ?? Infinity;
    const lost = exchanges.filter(({ at, lost }) => lost && at >= from && at < until);
    const settledAt = command === "start" ? newNodeTimes.at(node) : lost.at(-1)?.at;
    return { command, lost: lost.length, settledMs: settledAt && Math.round(settledAt - from) };
  });
}

/**
 * Whether the latest event is over, so that its effects cannot count for the next one.
 *
 * @param now ms since the load began
 */
export function hasSettled(exchanges: Exchange[], startedAt: number[], now: number): boolean {
  const { command, settledMs } = summarizeEvents(exchanges, startedAt).at(-1)!;
  if (command === "start") return settledMs !== undefined;
  return now >= startedAt.at(-1)! + (settledMs ?? 0) + QUIET_MS;
}

function formatOutcome({ command, lost, settledMs }: EventOutcome): string {
  if (settledMs === undefined) return `${lost} lost${command === "start" ? ", never used" : ""}`;
  const seconds = (settledMs / 1000).toFixed(1);
  return `${lost} lost, ${command === "start" ? "in use after" : "the last after"} ${seconds} s`;
}

export const HEADER = ["Event", "Your cluster", "Finished lab"];

export const listRows = ({ cluster, lab }: Measurement): string[][] =>
  cluster.map((outcome, i) => [
    `docker ${outcome.command} ${NEW_NODES[EVENTS[i].node]}`,
    formatOutcome(outcome),
    formatOutcome(lab[i]),
  ]);

export const formatConditions = ({ nodeCount }: Measurement): string =>
  `${nodeCount} nodes at first, then ${NEW_NODES.join(" and ")} join. ${RATE} GET requests per second, at least ${WINDOW_MS / 1000} s for each event.`;

export const formatMeasurement = (measurement: Measurement): string =>
  [...formatTable(HEADER, listRows(measurement)), "", formatConditions(measurement)].join("\n");

const FILE = join(project, LOGS, "measurements.json");

/** Returns the saved measurements, oldest first. */
export const readMeasurements = (): Measurement[] =>
  existsSync(FILE) ? (JSON.parse(readFileSync(FILE, "utf8")) as Measurement[]) : [];

export function saveMeasurement(measurement: Measurement): void {
  const measurements = [...readMeasurements(), measurement];
  mkdirSync(dirname(FILE), { recursive: true });
  writeFileSync(FILE, `${JSON.stringify(measurements, undefined, 2)}\n`);
}

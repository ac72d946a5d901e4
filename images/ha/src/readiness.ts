import { healthOf, type ProxyNode } from "../../../lib/haproxy/render";
import { commandToSet } from "../../../lib/settings/nodeName";
import type { HealthCheck } from "../../../lib/settings/version";
import { poll } from "../../../lib/engine/poll";
import { checkHealth, speaksOnlyHttp2, type Failure } from "./checkHealth";
import { readWorker, serverOf, type Worker } from "./haproxyProcess";
import {
  describeCheck,
  isHeld,
  isServing,
  type ServerStatus,
} from "../../../lib/haproxy/protocol/control";
import type { Declaration } from "../../../lib/haproxy/protocol/declaration";
import { readConfigured } from "./reconciler";
import type { Connections, Removals } from "./removals";

const POLL_MS = 50;
/** Shortest time between two lines about open connections, whose number changes all the time. */
const COUNT_EVERY_MS = 1000;
/** Time in which HAProxy closes connections, ms. */
const CLOSED_WITHIN_MS = 5000;
export const ONLY_HTTP2 =
  "the application speaks only HTTP/2, as a gRPC server does, but the balancer speaks HTTP/1.1 with the nodes; gRPC-Web works";
const NOT_APPLIED = "not in haproxy.cfg, because it is not in the cluster";

/** Gets a line for people, and the names of the nodes that do not serve yet or still have open connections. */
export type Progress = (line: string, waitingFor: string[]) => void;

/** Options of a wait. */
export interface Wait {
  /** Clock time, ms. */
  deadline: number;
  onProgress: Progress;
  /** Aborts when nobody waits any more. */
  signal: AbortSignal;
}

/** A node that does not serve yet. */
interface Waiting extends Failure {
  name: string;
  /** Absent if the node is not what fails. */
  node?: ProxyNode;
}

/**
 * Waits until HAProxy has passed a new health check of each node.
 *
 * @param before the worker before the change
 * @throws Error as {@link waitForNodes} does
 */
export async function waitUntilServing(
  { nodes, settings }: Declaration,
  before: Worker | undefined,
  wait: Wait,
): Promise<void> {
  const old = new Set(before?.servers.map(({ name }) => name));
  // The next check of a server that was there before begins within this time.
  const provenAt = Date.now() + settings.checkIntervalMs + POLL_MS;
  const isNew = (worker: Worker, { name, checking }: ServerStatus) =>
    worker.id !== before?.id || !old.has(name) || (Date.now() > provenAt && !checking);

  const last = new Map<string, Waiting>();
  const look = async (): Promise<Waiting[]> => {
    const worker = await readWorker();
    if (worker === undefined) return [{ name: "ha", reason: "HAProxy does not run" }];
    const servers = new Map(worker.servers.map((server) => [server.name, server]));
    return nodes.flatMap((node): Waiting[] => {
      const { name } = node;
      const server = servers.get(name);
      if (server && isServing(server)) return isNew(worker, server) ? [] : [{ name }];
      const status = server?.check === "L7STS" ? Number(server.checkStatus) : undefined;
      // During the next check, HAProxy reports status 0 for the last one.
      const isUnderWay = status === 0 && last.has(name);
      if (!isUnderWay)
        last.set(name, {
          name,
          node,
          reason: describeWait(name, server, healthOf(settings, name).path),
          status,
        });
      return [last.get(name)!];
    });
  };
  await waitForNodes(look, wait);
}

/**
 * Waits until the nodes pass a health check that HAProxy does not make yet.
 *
 * @param findCheck returns the one of a node
 * @throws Error as {@link waitForNodes} does
 */
export async function waitUntilHealthy(
  nodes: readonly ProxyNode[],
  findCheck: (node: string) => HealthCheck,
  wait: Wait,
): Promise<void> {
  const look = async () => {
    const results = await Promise.all(nodes.map((node) => checkHealth(node, findCheck(node.name))));
    return results.flatMap((result, i) =>
      result ? [{ ...result, name: nodes[i].name, node: nodes[i] }] : [],
    );
  };
  await waitForNodes(look, wait);
}

/**
 * Waits until HAProxy has servers for these nodes. A node with a gossip agent has to join the cluster first.
 *
 * @throws Error naming the nodes without a server at the deadline
 */
export async function waitUntilApplied(nodes: readonly ProxyNode[], wait: Wait): Promise<void> {
  const look = async () => {
    const present = new Set((await readConfigured()).map(({ name }) => name));
    const missing = nodes.filter(({ name }) => !present.has(name));
    return missing.map(({ name }) => ({ name, reason: NOT_APPLIED }));
  };
  await waitForNodes(look, wait);
}

/**
 * Looks at the nodes until each of them serves.
 *
 * @param look returns the nodes that do not serve yet
 * @throws Error naming the nodes that do not serve at the deadline, each with its last health check
 */
async function waitForNodes(
  look: () => Promise<Waiting[]>,
  { deadline, onProgress, signal }: Wait,
): Promise<void> {
  let reported = "";
  const describe = (waiting: Waiting[]) =>
    waiting.flatMap(({ name, reason }) => (reason ? [`${name} (${reason})`] : [])).join(", ");

  const lookOnce = async () => {
    const waiting = await look();
    const line = describe(waiting);
    if (line && line !== reported) {
      const names = waiting.map(({ name }) => name);
      onProgress(`waiting for ${(reported = line)}`, names);
    }
    return waiting;
  };
  const withinMs = deadline - Date.now();
  const isDone = (waiting: Waiting[]) => waiting.length === 0;
  const left = await poll(lookOnce, isDone, { everyMs: POLL_MS, withinMs, signal });
  if (left.length > 0) {
    const [{ node }] = left;
    const help =
      node && (await speaksOnlyHttp2(node))
        ? ONLY_HTTP2
        : left.flatMap(({ name, status }) => explainStatus(name, status) ?? [])[0];
    throw new Error(
      `not serving at the deadline: ${describe(left) || "no new health check"}${help ? `; ${help}` : ""}`,
    );
  }
}

/** What probably has to change if a node answers the health check with this status. */
function explainStatus(node: string, status = 0): string | undefined {
  const set = (key: string) => commandToSet(key, node);
  if ([400, 403, 421].includes(status)) {
    return `if the application accepts only its own host name: ${set("healthHost")} NAME`;
  }
  if (status >= 300 && status < 400) {
    return `if the application redirects to HTTPS: ${set("healthProtocol")} https; otherwise: ${set("healthPath")} PATH`;
  }
  return status >= 400 && status < 500
    ? `set the path of a page that exists: ${set("healthPath")} PATH`
    : undefined;
}

/**
 * Waits until no removed node has open connections. They are closed after `drainTimeout`. While HAProxy does not run, nothing
 * notices their end.
 */
export async function waitUntilDrained(
  removals: Pick<Removals, "open">,
  drainTimeout: number,
  { onProgress, signal }: Omit<Wait, "deadline">,
): Promise<void> {
  let reported = { line: "", at: 0 };
  const look = async () => {
    const { open } = removals;
    const line = `the balancer waits at most ${drainTimeout} s (drainTimeout) for open connections: ${listConnections(open)}`;
    const isDue = line !== reported.line && Date.now() >= reported.at + COUNT_EVERY_MS;
    if (open.size > 0 && isDue) {
      reported = { line, at: Date.now() };
      onProgress(line, [...open.keys()]);
    }
    return open;
  };
  const withinMs = 1000 * drainTimeout + CLOSED_WITHIN_MS;
  await poll(look, (open) => open.size === 0, { everyMs: POLL_MS, withinMs, signal });
}

/** Lines for people about a push or a roll. */
export interface Report {
  notes: string[];
  warnings: string[];
}

/** Says which connections the drains have ended, and which setting gives them more time. */
export function reportDrains(
  { cutRequests, endedStreams }: Pick<Removals, "cutRequests" | "endedStreams">,
  drainTimeout: number,
): Report {
  const report: Report = { notes: [], warnings: [] };
  if (cutRequests.size > 0) {
    report.warnings.push(
      `cut requests that were still open after ${drainTimeout} s: ${listConnections(cutRequests)}; ` +
        "to wait longer: npx pulumi config set drainTimeout SECONDS",
    );
  }
  if (endedStreams.size > 0) {
    report.notes.push(
      `ended WebSockets and event streams: ${listConnections(endedStreams)}; ` +
        "to let them run longer: npx pulumi config set stopAfter SECONDS",
    );
  }
  return report;
}

const listConnections = (connections: Connections) =>
  [...connections].map(([name, count]) => `${count} on ${name}`).join(", ");

function describeWait(name: string, server: ServerStatus | undefined, path: string): string {
  if (server === undefined) return NOT_APPLIED;
  const check = describeCheck(server, path);
  const help = isHeld(server) ? `; to undo it: set server ${serverOf(name)} state ready` : "";
  return `${check}${help}`;
}

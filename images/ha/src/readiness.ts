import { healthOf, type ProxyNode } from "../../../lib/haproxy/render";
import { commandToSet } from "../../../lib/settings/nodeName";
import type { HealthCheck } from "../../../lib/settings/version";
import { poll } from "../../../lib/engine/poll";
import { checkHealth, speaksOnlyHttp2, type Failure } from "./checkHealth";
import { readWorker, serverOf, type Worker } from "./haproxyProcess";
import {
  formatCheckResult,
  isManuallyDisabled,
  isServing,
  type ServerStatus,
} from "../../../lib/haproxy/protocol/control";
import type { Declaration } from "../../../lib/haproxy/protocol/declaration";
import { readConfigured } from "./reconciler";
import type { Connections, Removals } from "./removals";

const POLL_MS = 50;
/** Minimum time between two progress lines about open connections, whose number changes constantly. */
const REPORT_EVERY_MS = 1000;
/** Time that HAProxy needs to close connections. */
const CLOSED_WITHIN_MS = 5000;
export const ONLY_HTTP2 =
  "the application speaks only HTTP/2, as a gRPC server does, but the balancer speaks HTTP/1.1 with the nodes; gRPC-Web works";
const NOT_APPLIED = "not in haproxy.cfg, because it is not in the cluster";

/** Receives a progress line, and the names of the nodes that do not serve yet or still have open connections. */
export type WaitProgressListener = (line: string, waitingFor: string[]) => void;

/** Options of a wait. */
export interface NodeWaitOptions {
  /** Timestamp, ms. */
  deadline: number;
  onProgress: WaitProgressListener;
  /** Aborts when the result is no longer needed. */
  signal: AbortSignal;
}

/** A node that does not serve yet. */
interface Waiting extends Failure {
  name: string;
  /** Absent if the cause is not the node itself. */
  node?: ProxyNode;
}

/**
 * Waits until each node has passed a new health check of HAProxy.
 *
 * @param before the worker before the change
 * @throws Error as {@link waitForNodes} does
 */
export async function waitUntilServing(
  { nodes, settings }: Declaration,
  before: Worker | undefined,
  wait: NodeWaitOptions,
): Promise<void> {
  const oldNames = new Set(before?.servers.map(({ name }) => name));
  // For a server that already existed, the next check begins by this time.
  const recheckedAt = Date.now() + settings.checkIntervalMs + POLL_MS;
  const hasNewCheck = (worker: Worker, { name, checking }: ServerStatus) =>
    worker.id !== before?.id || !oldNames.has(name) || (Date.now() > recheckedAt && !checking);

  const lastFailures = new Map<string, Waiting>();
  const listWaiting = async (): Promise<Waiting[]> => {
    const worker = await readWorker();
    if (worker === undefined) return [{ name: "ha", reason: "HAProxy does not run" }];
    const servers = new Map(worker.servers.map((server) => [server.name, server]));
    return nodes.flatMap((node): Waiting[] => {
      const { name } = node;
      const server = servers.get(name);
      if (server && isServing(server)) return hasNewCheck(worker, server) ? [] : [{ name }];
      const status = server?.check === "L7STS" ? Number(server.checkStatus) : undefined;
      // During the next check, HAProxy reports status 0 for the lastFailures one.
      const isChecking = status === 0 && lastFailures.has(name);
      if (!isChecking) {
        const reason = formatWaitReason(name, server, healthOf(settings, name).path);
        lastFailures.set(name, { name, node, reason, status });
      }
      return [lastFailures.get(name)!];
    });
  };
  await waitForNodes(listWaiting, wait);
}

/**
 * Waits until the nodes pass a health check that HAProxy does not run yet.
 *
 * @param findCheck returns the health check of a node
 * @throws Error as {@link waitForNodes} does
 */
export async function waitUntilHealthy(
  nodes: readonly ProxyNode[],
  findCheck: (node: string) => HealthCheck,
  wait: NodeWaitOptions,
): Promise<void> {
  const listWaiting = async () => {
    const results = await Promise.all(nodes.map((node) => checkHealth(node, findCheck(node.name))));
    return results.flatMap((result, i) =>
      result ? [{ ...result, name: nodes[i].name, node: nodes[i] }] : [],
    );
  };
  await waitForNodes(listWaiting, wait);
}

/**
 * Waits until HAProxy has servers for these nodes. A node with a gossip agent has to join the cluster first.
 *
 * @throws Error naming the nodes without a server at the deadline
 */
export async function waitUntilApplied(
  nodes: readonly ProxyNode[],
  wait: NodeWaitOptions,
): Promise<void> {
  const listWaiting = async () => {
    const configured = new Set((await readConfigured()).map(({ name }) => name));
    const missing = nodes.filter(({ name }) => !configured.has(name));
    return missing.map(({ name }) => ({ name, reason: NOT_APPLIED }));
  };
  await waitForNodes(listWaiting, wait);
}

/**
 * Polls the nodes until all of them serve.
 *
 * @param listWaiting returns the nodes that do not serve yet
 * @throws Error naming the nodes that do not serve at the deadline, each with its last health check
 */
async function waitForNodes(
  listWaiting: () => Promise<Waiting[]>,
  { deadline, onProgress, signal }: NodeWaitOptions,
): Promise<void> {
  let reported = "";
  const format = (waiting: Waiting[]) =>
    waiting.flatMap(({ name, reason }) => (reason ? [`${name} (${reason})`] : [])).join(", ");

  const listAndReport = async () => {
    const waiting = await listWaiting();
    const line = format(waiting);
    if (line && line !== reported) {
      reported = line;
      const names = waiting.map(({ name }) => name);
      onProgress(`waiting for ${line}`, names);
    }
    return waiting;
  };
  const withinMs = deadline - Date.now();
  const isDone = (waiting: Waiting[]) => waiting.length === 0;
  const remaining = await poll(listAndReport, isDone, { everyMs: POLL_MS, withinMs, signal });
  if (remaining.length > 0) {
    const [{ node }] = remaining;
    const hint =
      node && (await speaksOnlyHttp2(node))
        ? ONLY_HTTP2
        : remaining.flatMap(({ name, status }) => findHint(name, status) ?? [])[0];
    const nodes = format(remaining) || "no new health check";
    throw new Error(`not serving at the deadline: ${nodes}${hint ? `; ${hint}` : ""}`);
  }
}

/** Suggests the setting to change if a node's health check returns this status. */
function findHint(node: string, status = 0): string | undefined {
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
 * Waits until no removed node has open connections. HAProxy closes them after `drainTimeout`. The wait has its own
 * timeout, because the list of connections is not updated while HAProxy is down.
 */
export async function waitUntilDrained(
  removals: Pick<Removals, "open">,
  drainTimeout: number,
  { onProgress, signal }: Omit<NodeWaitOptions, "deadline">,
): Promise<void> {
  let reported = { line: "", at: 0 };
  const readOpen = async () => {
    const { open } = removals;
    const line = `the balancer waits at most ${drainTimeout} s (drainTimeout) for open connections: ${listConnections(open)}`;
    const isDue = line !== reported.line && Date.now() >= reported.at + REPORT_EVERY_MS;
    if (open.size > 0 && isDue) {
      reported = { line, at: Date.now() };
      onProgress(line, [...open.keys()]);
    }
    return open;
  };
  const withinMs = 1000 * drainTimeout + CLOSED_WITHIN_MS;
  await poll(readOpen, (open) => open.size === 0, { everyMs: POLL_MS, withinMs, signal });
}

/** Lines for the user about a push or a roll. */
export interface Report {
  notes: string[];
  warnings: string[];
}

/** Reports the connections that the drains closed, and the setting that gives them more time. */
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

function formatWaitReason(name: string, server: ServerStatus | undefined, path: string): string {
  if (server === undefined) return NOT_APPLIED;
  const check = formatCheckResult(server, path);
  const hint = isManuallyDisabled(server)
    ? `; to undo it: set server ${serverOf(name)} state ready`
    : "";
  return `${check}${hint}`;
}

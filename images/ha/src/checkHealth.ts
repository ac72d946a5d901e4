import { createConnection } from "node:net";
import type { ProxyNode } from "../../../lib/haproxy/render";
import { formatCheckResult, isHealthyStatus } from "../../../lib/haproxy/serverStatus";
import type { HealthCheck } from "../../../lib/settings/version";
import { sendCheck } from "./sendCheck";

const HTTP2_TIMEOUT_MS = 1000;

/** Why a node is not healthy. */
export interface Failure {
  /** Message for the user. */
  reason: string;
  /** HAProxy's code for the result of the health check, such as L7TOUT. */
  check?: string;
  /** HTTP status of the health check, if there was a response. */
  status?: number;
}

/**
 * Runs one health check in the same way as HAProxy, and reports it in the same words.
 *
 * @returns undefined if the node is healthy
 */
export async function checkHealth(
  node: ProxyNode,
  health: HealthCheck,
  signal?: AbortSignal,
): Promise<Failure | undefined> {
  const result = await sendCheck(node, health, signal);
  signal?.throwIfAborted();
  const status = Number(result.checkStatus) || undefined;
  if (status && isHealthyStatus(status, health.status)) return undefined;
  const server = { ...node, ...result, status: "DOWN", unchangedFor: 0, checking: false };
  return { reason: formatCheckResult(server, health.path), check: result.check, status };
}

/**
 * Builds a function for polling, which spares the application: a node that has passed gets no further check, and one
 * that has received a check gets the next one only after `retryMs`.
 */
export function paceChecks(signal: AbortSignal) {
  const results = new Map<string, { failure?: Failure; validUntil: number }>();
  return async (node: ProxyNode, health: HealthCheck): Promise<Failure | undefined> => {
    const last = results.get(node.name);
    if (last && Date.now() < last.validUntil) return last.failure;
    const failure = await checkHealth(node, health, signal);
    const pauseMs = failure?.check?.startsWith("L4") ? 0 : (health.retryMs ?? 0);
    results.set(node.name, { failure, validUntil: failure ? Date.now() + pauseMs : Infinity });
    return failure;
  };
}

/**
 * Checks nodes that have passed before, without waiting for HAProxy's next check. As in HAProxy, a node has to fail
 * twice. A timeout does not count, because the node may only be busy.
 *
 * @returns the names of the nodes that fail
 */
export async function listFailing(
  nodes: readonly ProxyNode[],
  health: HealthCheck,
  signal: AbortSignal,
): Promise<string[]> {
  const fails = async (node: ProxyNode) => {
    const failure = await checkHealth(node, health, signal);
    return failure !== undefined && failure.check !== "L7TOUT";
  };
  const results = await Promise.all(nodes.map(async (node) => (await fails(node)) && fails(node)));
  return nodes.filter((_, i) => results[i]).map(({ name }) => name);
}

/** What an HTTP/2 client sends first: a fixed text and an empty SETTINGS frame (RFC 9113, section 3.4). */
const HTTP2_PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
/** The type of a server's first frame. The type is the fourth byte of a frame. */
const SETTINGS_FRAME = 4;

/** Whether a node gives no HTTP/1.1 response, but accepts an HTTP/2 connection. */
export async function speaksOnlyHttp2(node: ProxyNode): Promise<boolean> {
  if (!(await checkHealth(node, { path: "/", status: "100-599" }))) return false;
  return new Promise((resolve) => {
    const socket = createConnection(node.port, node.address);
    socket.setTimeout(HTTP2_TIMEOUT_MS, () => socket.destroy());
    socket.on("error", () => socket.destroy()).on("close", () => resolve(false));
    socket.once("data", (bytes: Buffer) => {
      resolve(bytes[3] === SETTINGS_FRAME);
      socket.destroy();
    });
    socket.write(HTTP2_PREFACE);
  });
}

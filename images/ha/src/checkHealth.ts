import { get } from "node:http";
import { createConnection } from "node:net";
import type { ProxyNode } from "../../../lib/haproxy/render";
import type { HealthCheck } from "../../../lib/settings/version";

const CHECK_TIMEOUT_MS = 1000;

/** Why a node is not healthy. */
export interface Failure {
  /** Message for the user. Absent if the node only has to wait for its next health check. */
  reason?: string;
  /** HTTP status of the last health check, if there was a response. */
  status?: number;
}

/**
 * Runs one health check in the same way as HAProxy.
 *
 * @returns undefined if the node is healthy
 */
export function checkHealth(
  { address, port }: ProxyNode,
  { path, status, host = "localhost", protocol = "http" }: HealthCheck,
): Promise<Failure | undefined> {
  const [lowest, highest = lowest] = status.split("-").map(Number);
  const options = {
    host: address,
    port,
    path,
    agent: false,
    timeout: CHECK_TIMEOUT_MS,
    headers: { host, "x-forwarded-proto": protocol, "user-agent": "health-check" },
  };
  return new Promise((resolve) => {
    const request = get(options);
    request.on("timeout", () => request.destroy(new Error(`GET ${path} timed out`)));
    request.on("error", ({ message }) => resolve({ reason: message }));
    request.on("response", (response) => {
      response.resume();
      const code = response.statusCode!;
      const isHealthy = code >= lowest && code <= highest;
      resolve(isHealthy ? undefined : { reason: `GET ${path} returned ${code}`, status: code });
    });
  });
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
    socket.setTimeout(CHECK_TIMEOUT_MS, () => socket.destroy());
    socket.on("error", () => socket.destroy()).on("close", () => resolve(false));
    socket.once("data", (bytes: Buffer) => {
      resolve(bytes[3] === SETTINGS_FRAME);
      socket.destroy();
    });
    socket.write(HTTP2_PREFACE);
  });
}

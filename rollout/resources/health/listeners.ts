/** The ports on which the application in a container listens. */
import type Docker from "dockerode";
import { runInContainer } from "../../../lib/engine/exec";
import { parseListeners, type Listener } from "../../../lib/engine/listeners";
import { formatSet } from "../../../lib/settings/hints";
import { suffixOf } from "../../../lib/settings/nodeName";
import { formatRestorePort } from "../../restorePort";

const LIST_SOCKETS = ["cat", "/proc/net/tcp", "/proc/net/tcp6"];

/** @returns undefined if the image has no `cat` */
export async function readListeners(container: Docker.Container, signal: AbortSignal) {
  const { exitCode, stdout } = await runInContainer(container, LIST_SOCKETS, { signal });
  return exitCode > 100 ? undefined : parseListeners(stdout);
}

/** Ports of the Serf agent: gossip and RPC. */
const AGENT_PORTS = [7946, 7373];

/** Docker's DNS listens in each container. */
const DNS = "127.0.0.11";

const isLocal = ({ address }: Listener) => address.startsWith("127.") || address === "::1";

export const isReachable = (listeners: Listener[], appPort: number) =>
  listeners.some((listener) => listener.port === appPort && !isLocal(listener));

/**
 * Explains where the application listens, if the balancer cannot reach it on `appPort`.
 *
 * @param portSource in a rollback, where the user can restore the port
 */
export function explainPort(
  listeners: Listener[],
  appPort: number,
  node?: string,
  portSource?: string,
): string | undefined {
  const candidates = listeners.filter(
    ({ address, port }) => address !== DNS && !AGENT_PORTS.includes(port),
  );
  if (isReachable(listeners, appPort) || candidates.length === 0) return undefined;
  // The port that needs the smallest correction comes first.
  const closest =
    candidates.find(({ port }) => port === appPort) ??
    candidates.find((listener) => !isLocal(listener)) ??
    candidates[0];
  const { port } = closest;
  const loopbackOnly = `listens on port ${port} only for its own container; make it listen on 0.0.0.0`;
  if (port === appPort) return loopbackOnly;
  const expected = portSource
    ? `the earlier version had port ${appPort}; ${formatRestorePort(appPort, portSource)}`
    : `appPort is ${appPort}; if this is its only port, run: ${formatSet(`appPort${suffixOf(node ?? "")}`, port)}`;
  return isLocal(closest)
    ? `${loopbackOnly}, and ${expected}`
    : `listens on port ${port}, but ${expected}`;
}

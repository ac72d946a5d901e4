/**
 * The balancer admits a new version after a check at the application's port. If an edited template names another port,
 * only HAProxy's own check shows whether requests arrive. Without visitors, the canary check cannot tell.
 */
import { poll } from "../../../lib/engine/poll";
import { callConfigurator } from "../../../lib/haproxy/client";
import { NodeFailure } from "../../../lib/haproxy/protocol/control";
import type { ProxyNode } from "../../../lib/haproxy/render";
import { isUp, type ServerStatus } from "../../../lib/haproxy/serverStatus";

const POLL_MS = 200;
/** HAProxy's first check of an added server is due after 0.5 s. */
const FIRST_CHECK_MS = 2000;

const isRefused = ({ check }: ServerStatus) => check === "L4CON";

/** @throws NodeFailure if the nodes still refuse connections at the port in haproxy.cfg after this time */
export async function requireTemplatePort(
  balancer: string,
  nodes: ProxyNode[],
  limits: { withinMs: number; signal: AbortSignal },
): Promise<void> {
  const began = Date.now();
  const listAtOtherPort = async () => {
    const outcome = await callConfigurator(balancer, { do: "cluster" }, { signal: limits.signal });
    const servers = ("done" in outcome && outcome.cluster?.servers) || [];
    return servers.filter((server) =>
      nodes.some(({ name, port }) => name === server.name && port !== server.port),
    );
  };
  const isUnchecked = (server: ServerStatus) =>
    isUp(server) && server.check === "INI" && Date.now() - began < FIRST_CHECK_MS;
  const isSettled = (servers: ServerStatus[]) =>
    !servers.some((server) => isRefused(server) || isUnchecked(server));
  const refused = (await poll(listAtOtherPort, isSettled, { everyMs: POLL_MS, ...limits })).find(
    isRefused,
  );
  if (!refused) return;
  throw new NodeFailure(
    `${refused.name} listens on port ${nodes[0].port}, but haproxy.cfg sends its requests to port ${refused.port}, which it refuses`,
  );
}

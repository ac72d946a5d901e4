import type { Topology } from "./topology";
import type { Declaration } from "../haproxy/protocol/declaration";
import type { ProxyNode } from "../haproxy/render";
import { readTemplate } from "../haproxy/template";

/** Builds the declaration from which the configurator in the balancer writes haproxy.cfg. */
export function buildDeclaration(
  { app, balancer, config, drainTimeout, manualNodeRange }: Topology,
  servers: ProxyNode[],
): Declaration {
  const handMade = { range: manualNodeRange, port: app.port };
  const { proxy: settings } = balancer;
  const nodes = servers.map((server) => ({ ...server, hasAgent: app.hasAgent }));
  // On a Swarm, a node receives its stop signal first, and closes its streams itself.
  const stopAfter = settings.byName ? undefined : config.stopAfter;
  return { template: readTemplate(), settings, nodes, handMade, drainTimeout, stopAfter };
}

/** Decides whether the health check connects with the options of the traffic, such as `ssl` or `proto h2`. */
import { matchNodes } from "../haproxy/needsReload";
import { renderTemplate } from "../haproxy/renderTemplate";
import { splitServerLines } from "../haproxy/serverLines";
import { hasOwnCheckConnection } from "../haproxy/serverOptions";
import { serversOf, type Topology } from "./topology";

/** Keeps the check on plain HTTP/1.1 if the options of a node's server set it apart from the traffic. */
export function planCheckConnection(topology: Topology): Topology {
  const { balancer } = topology;
  const nodes = serversOf(topology);
  const rendered = renderTemplate(balancer.proxy, nodes);
  // checkTemplate reports that problem together with all others.
  if ("problem" in rendered) return topology;
  const { servers } = splitServerLines(rendered.text, matchNodes(nodes.map(({ name }) => name)));
  if (![...servers.values()].some(hasOwnCheckConnection)) return topology;
  const proxy = { ...balancer.proxy, hasPlainCheck: true as const };
  return { ...topology, balancer: { ...balancer, proxy } };
}

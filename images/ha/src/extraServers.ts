/**
 * An edited template can put servers beside the nodes, such as `server sorry 192.0.2.7:80 backup`. The configurator
 * never waits for, drains, deletes or reports them, and a change of their lines needs a reload.
 */
import { parseSections } from "../../../lib/haproxy/configLines";
import type { ProxyNode } from "../../../lib/haproxy/render";
import { suffixOf } from "../../../lib/settings/nodeName";

/** Each as `backend/name`. Those of earlier files stay, because old workers still have them. */
const extraServers = new Set<string>();

/** Whether a proxy has nodes. Other services have backends such as `nodes.api`. */
export const isNodeBackend = (proxy: string) => /^nodes(\.|$)/.test(proxy);

/** Whether a server belongs to a node, which may have been removed. */
export const isNodeServer = (proxy: string, name: string) =>
  isNodeBackend(proxy) && !extraServers.has(`${proxy}/${name}`);

/**
 * Records the extra servers of a haproxy.cfg. HAProxy's statistics cannot tell them from removed nodes.
 *
 * @param nodes the nodes for which the text was rendered
 * @returns the backends that have extra servers in this text
 */
export function recordExtraServers(text: string, nodes: readonly ProxyNode[]): Set<string> {
  const ofNodes = new Set(nodes.map(({ name }) => `nodes${suffixOf(name)}/${name}`));
  for (const server of ofNodes) extraServers.delete(server);
  const backends = new Set<string>();
  for (const { name: backend, statements } of parseSections(text)) {
    if (!isNodeBackend(backend)) continue;
    for (const name of statements.flatMap(listServerNames)) {
      if (ofNodes.has(`${backend}/${name}`)) continue;
      extraServers.add(`${backend}/${name}`);
      backends.add(backend);
    }
  }
  return backends;
}

function listServerNames([keyword, name, range = ""]: string[]): string[] {
  if (keyword === "server") return [name];
  if (keyword !== "server-template") return [];
  const [first, last] = (range.includes("-") ? range : `1-${range}`).split("-").map(Number);
  return Array.from({ length: last - first + 1 }, (_, i) => `${name}${first + i}`);
}

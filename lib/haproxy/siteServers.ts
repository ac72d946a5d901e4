/** Tells the servers of a site's nodes from those of an edited template, without asking the balancer. */
import { suffixOf } from "../settings/nodeName";
import { parseNodes, type IsNodeServer } from "./serverLines";

/** Recognises the names of declared nodes, such as `s1` and `api.1`, and of spare nodes. */
export const isSiteServer: IsNodeServer = (backend, name) =>
  backend === `nodes${suffixOf(name)}` && /^(s|.+\.|(.+\.)?spare)\d+$/.test(name);

/**
 * Recognises the nodes in two versions of haproxy.cfg. After a failed update and a refresh, the older one can have
 * nodes that neither the state nor the program knows.
 *
 * @param text the newer version, in which any other server comes from the template
 * @param declared the nodes of that version
 */
export function matchSiteServers(text: string, declared: string[]): IsNodeServer {
  const names = parseNodes(text, isSiteServer).map(({ name }) => name);
  const custom = names.filter((name) => !declared.includes(name));
  return (backend, name) => isSiteServer(backend, name) && !custom.includes(name);
}

/** Tells the servers of a site's nodes from those of an edited template, without asking the balancer. */
import { suffixOf } from "../settings/nodeName";
import type { IsNodeServer } from "./serverLines";

/**
 * Recognises declared nodes, such as `s1` and `api.1`, and spare nodes. After a failed update and a refresh, the
 * recorded haproxy.cfg can have nodes that neither the state nor the program knows.
 */
export const isSiteServer: IsNodeServer = (backend, name) =>
  backend === `nodes${suffixOf(name)}` && /^(s|.+\.|(.+\.)?spare)\d+$/.test(name);

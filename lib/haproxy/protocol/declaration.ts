import { createHash } from "node:crypto";
import type { ProxyNode } from "../render";
import type { ProxySettings } from "../proxySettings";

export interface DeclaredNode extends ProxyNode {
  /** Whether it has a Serf agent. A node without one is in the configuration as long as it is declared. */
  hasAgent: boolean;
}

/**
 * Everything that Pulumi tells the balancer. It is sent as one piece, so that the balancer never has only a part of it.
 */
export interface Declaration {
  /** Text of haproxy.cfg.hbs. */
  template: string;
  settings: ProxySettings;
  nodes: DeclaredNode[];
  /** For nodes added by hand: their address range in CIDR form, and the port of their application. */
  handMade: { range: string; port: number };
  /** Longest wait for the open connections of a removed node, s; then they are closed. */
  drainTimeout: number;
  /** The same for its WebSockets and event streams, s; absent if they have the whole `drainTimeout`. */
  stopAfter?: number;
}

/** Names a declaration by its content: the same declaration has the same revision. */
export function revisionOf(declaration: Declaration): string {
  return createHash("sha256").update(JSON.stringify(declaration)).digest("hex").slice(0, 12);
}

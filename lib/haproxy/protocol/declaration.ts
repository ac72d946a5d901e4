import { createHash } from "node:crypto";
import type { ProxyNode } from "../render";
import type { ProxySettings } from "../proxySettings";

export interface DeclaredNode extends ProxyNode {
  /** Whether the node has a Serf agent. A node without one is in the configuration as long as it is declared. */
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
  /** For manually added nodes: their address range in CIDR form, and the port of their application. */
  handMade: { range: string; port: number };
  /** Longest wait for the open connections of a removed node, s; then they are closed. */
  drainTimeout: number;
  /** Longest wait for a removed node's WebSockets and event streams, s; if absent, `drainTimeout` applies. */
  stopAfter?: number;
}

/** A short digest of a declaration: equal declarations have the same revision. */
export function revisionOf(declaration: Declaration): string {
  return createHash("sha256").update(JSON.stringify(declaration)).digest("hex").slice(0, 12);
}

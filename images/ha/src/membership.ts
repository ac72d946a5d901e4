import { isInNetwork } from "../../../lib/settings/subnet";
import { NODE_NAME, type ProxyNode } from "../../../lib/haproxy/render";
import {
  isDown,
  isLastResort,
  isUnresolved,
  type ServerStatus,
} from "../../../lib/haproxy/serverStatus";
import type { Member } from "../../../lib/haproxy/protocol/control";
import type { Declaration } from "../../../lib/haproxy/protocol/declaration";

/**
 * If a machine stalls for a moment, gossip and health checks can both fail for healthy nodes. HAProxy sends a DOWN
 * server no requests, so removing it can wait.
 */
const DOWN_FOR_S = 3;

/** What is known about the nodes. */
export interface MembershipState {
  declaration: Pick<Declaration, "nodes" | "handMade">;
  /**
   * The members that the balancer's Serf agent reports, and on a Swarm also Docker's DNS (dnsNodes.ts). Anyone who has
   * the gossip key can forge a member.
   */
  members: readonly Member[];
  /** The nodes that are in the configuration now. */
  current: readonly ProxyNode[];
  /** Names of the nodes whose health checks have failed for some time: {@link listDown}. */
  down: ReadonlySet<string>;
}

/**
 * Names of the servers that have been DOWN, or without an address, for at least 3 s. Those that get requests because no
 * server is healthy do not count: on an overloaded machine, gossip reports busy nodes as failed.
 */
export function listDown(servers: readonly ServerStatus[]): Set<string> {
  const down = servers.filter(
    (server) =>
      (isDown(server) || isUnresolved(server)) &&
      server.unchangedFor >= DOWN_FOR_S &&
      !isLastResort(server, servers),
  );
  return new Set(down.map(({ name }) => name));
}

/**
 * Decides which nodes are in /nodes and haproxy.cfg. On a Swarm, Docker's DNS reports the nodes without an agent.
 *
 * | gossip status  | the node                                                                     |
 * | -------------- | ---------------------------------------------------------------------------- |
 * | alive, leaving | is included                                                                  |
 * | left           | is excluded                                                                  |
 * | failed         | stays until its health checks fail                                           |
 * | unknown        | declared: stays as it is; manually added: stays until its health checks fail |
 *
 * A node that leaves has the status `left` a moment later. But Serf can also report `leaving` for a long time if a node
 * was stopped and started again: github.com/hashicorp/serf/issues/662.
 *
 * Gossip is ignored for a declared node without an agent, because its previous container may have had one.
 *
 * A declared node is accepted only at its declared address. Manually added nodes need a valid host name and an address
 * in their range. If two nodes have the same address, an alive node wins, and then one that is already included.
 *
 * @returns the nodes in no particular order
 */
export function decideNodes({ declaration, members, current, down }: MembershipState): ProxyNode[] {
  const { nodes: declared, handMade } = declaration;
  const declaredNames = new Set(declared.map(({ name }) => name));
  const agentlessNames = new Set(declared.filter((node) => !node.hasAgent).map(({ name }) => name));
  const known = new Map(
    members
      .filter(({ name, role }) => role === "backend" && !agentlessNames.has(name))
      .map((member) => [member.name, member]),
  );
  const statusOf = ({ name, address }: ProxyNode) => {
    const member = known.get(name);
    if (member?.address !== address) return undefined;
    return member.status === "leaving" ? "alive" : member.status;
  };
  const isCurrent = (node: ProxyNode) =>
    current.some(({ name, address }) => name === node.name && address === node.address);
  const isIncluded = (node: ProxyNode) => {
    const status = statusOf(node);
    if (status === "alive") return true;
    if (status === "left" || !isCurrent(node)) return false;
    return !down.has(node.name) || (status === undefined && declaredNames.has(node.name));
  };

  // Gossip comes last and wins, because it has the newer address of a name.
  const others = [...current, ...known.values()]
    .filter(({ name, address }) => NODE_NAME.test(name) && isInNetwork(address, handMade.range))
    .map(({ name, address }) => ({ name, address, port: handMade.port }));
  const rank = (node: ProxyNode) =>
    (statusOf(node) === "alive" ? 0 : 2) + (isCurrent(node) ? 0 : 1);
  const manualNodes = [...new Map(others.map((node) => [node.name, node])).values()]
    .filter((node) => !declaredNames.has(node.name) && isIncluded(node))
    .sort((a, b) => rank(a) - rank(b));

  const nodes = declared
    .filter(isIncluded)
    .map(({ name, address, port }) => ({ name, address, port }));
  const usedAddresses = new Set(declared.map(({ address }) => address));
  for (const node of manualNodes) {
    if (usedAddresses.has(node.address)) continue;
    usedAddresses.add(node.address);
    nodes.push(node);
  }
  return nodes;
}

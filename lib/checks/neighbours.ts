/**
 * With gossip, each member exchanges packets with all others and with the host. For each such pair, the kernel needs an
 * entry in its neighbour table, which all containers share; see arp(7), gc_thresh1 to gc_thresh3. If the table is full,
 * packets to new neighbours are lost. From gc_thresh2 on, the kernel removes old entries whenever it adds one. If a
 * removed entry is needed again, the kernel sends a broadcast to all members.
 */
import { formatInvalidSetting } from "../settings/labConfig";
import type { Check } from "./host";

export const checkNeighbours: Check = ({ config }, { neighbours = Infinity }) => {
  const { nodeCount } = config;
  const maxNodes = maxNodesForNeighbours(neighbours);
  if (nodeCount <= maxNodes) return [];
  return [
    formatInvalidSetting(
      config,
      "nodeCount",
      `at most ${maxNodes}, ${explainNeighbours(neighbours, nodeCount)}`,
    ),
  ];
};

/** The number of nodes for which the table has room. */
export const maxNodesForNeighbours = (neighbours: number) => Math.floor(Math.sqrt(neighbours)) - 1;

export function explainNeighbours(neighbours: number, nodes: number): string {
  const needed = 2 * (nodes + 1) ** 2;
  const limits = [1, 2, 3].map((i) => `net.ipv4.neigh.default.gc_thresh${i}=${needed}`);
  return (
    `because the neighbour table of this host's kernel has ${neighbours} entries. ` +
    `For ${nodes} nodes, first run as root: sysctl -w ${limits.join(" ")}`
  );
}

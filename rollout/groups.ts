/** The steps in which a new version replaces the nodes. components/rollout.ts declares them, and has an example. */
import type { ContainerPlan } from "../lib/engine/containerPlan";

/** The nodes that one step of an update replaces while the others serve. */
export interface Group<T = ContainerPlan> {
  name: string;
  /** Whether this step tries the new version, before any node is replaced. */
  isFirst: boolean;
  /** Nodes that earlier steps have replaced. This step waits until they serve, and sends them requests again. */
  toVerify: T[];
  /** Nodes that this step drains, and that Docker then replaces. */
  nodes: T[];
}

/**
 * The number of groups on one engine, for `splitIntoGroups`. With several groups, both versions run at once, which
 * stop-first is meant to prevent.
 *
 * @param order the update order that the user has chosen
 */
export const chooseGroupCount = (rollingSteps: number, order?: string): number =>
  rollingSteps || (order === "stop-first" ? 1 : 0);

export function planGroups<T>(nodes: T[], groupCount: number): Group<T>[] {
  const groups = splitIntoGroups(nodes, groupCount);
  return groups.map((members, i) => {
    const replaced = groups.slice(0, i).flat();
    return {
      name: `group${i + 1}`,
      isFirst: i === 0,
      toVerify: nodes.filter((node) => replaced.includes(node)),
      nodes: members,
    };
  });
}

/**
 * Assigns the nodes to the groups round-robin, so that adding a node moves no other node to another group.
 *
 * @param wanted the number of groups; 0 means one group for up to 4 nodes, and 4 groups for more
 */
export function splitIntoGroups<T>(nodes: readonly T[], wanted: number): T[][] {
  const groups = wanted || (nodes.length > 4 ? 4 : 1);
  return Array.from({ length: groups }, (_, group) =>
    nodes.filter((_node, i) => i % groups === group),
  );
}

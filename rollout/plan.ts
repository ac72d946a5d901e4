/** The steps in which a new version replaces the nodes. components/webapp.ts declares them, and tells them with an example. */
import type { ContainerPlan } from "../lib/engine/containerPlan";

/** Docker replaces some nodes, while others serve. */
export interface Step<T = ContainerPlan> {
  name: string;
  /** They try the new version, before any node is replaced. Only the first step has them. */
  start?: T[];
  /** Earlier steps have replaced them. This one waits until they serve, and sends them requests again. */
  serve: T[];
  /** They finish their requests and get no more. Then Docker replaces them. */
  replace: T[];
}

/** @param spares if there are none, the first group tries the new version itself, and its old containers wait */
export function planUpdate<T>(nodes: T[], spares: T[], groups: number): Step<T>[] {
  const all = splitIntoGroups(nodes, groups);
  return all.map((replace, i) => {
    const replaced = all.slice(0, i).flat();
    return {
      name: `group${i + 1}`,
      ...(i === 0 && { start: spares.length > 0 ? spares : replace }),
      serve: nodes.filter((node) => replaced.includes(node)),
      replace,
    };
  });
}

/**
 * Assigns the nodes to the groups in turn. So a new node does not move the other nodes to another group.
 *
 * @param wanted 0 for one group of up to 4 nodes, and 4 groups of more
 */
export function splitIntoGroups<T>(nodes: readonly T[], wanted: number): T[][] {
  const groups = wanted || (nodes.length > 4 ? 4 : 1);
  return Array.from({ length: groups }, (_, group) =>
    nodes.filter((_node, i) => i % groups === group),
  );
}

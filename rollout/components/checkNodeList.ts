/** The list of nodes reaches several components. Only the plan's list is drained, summarized and in the outputs. */
import type * as pulumi from "@pulumi/pulumi";
import { refuse } from "../../lib/settings/refuseIfAny";
import { formatSet } from "../../lib/settings/hints";
import { compareNames } from "../../lib/text/compareNames";
import { formatShortList } from "../../lib/text/formatList";
import type { ContainerIds } from "./stepInputs";

/**
 * @param subject what has got the names, such as `WebApp`
 * @throws pulumi.RunError unless both lists have the same names
 */
export function checkNodeList(subject: string, names: string[], planned: string[]): void {
  const missing = planned.filter((name) => !names.includes(name)).sort(compareNames);
  const extra = names.filter((name) => !planned.includes(name)).sort(compareNames);
  const differences = [
    ...(missing.length > 0 ? [`lacks ${formatShortList(missing)}`] : []),
    ...(extra.length > 0 ? [`also has ${formatShortList(extra)}`] : []),
  ];
  if (differences.length === 0) return;
  refuse(
    `index.ts: the list of nodes for ${subject} ${differences.join(", and ")}, expected the same nodes in all components`,
    `To change their number: ${formatSet("nodeCount", "NUMBER")}`,
    "To change the list itself, edit planTopology in lib/plan/planTopology.ts.",
  );
}

const refusals = new WeakMap<ContainerIds, unknown>();

/** Checks the servers of haproxy.cfg. The rollout is already declared by then, so a refusal also cancels its steps. */
export function checkServerList(servers: string[], containerIds: ContainerIds): void {
  try {
    checkNodeList("HaproxyConfig", servers, Object.keys(containerIds));
  } catch (error) {
    refusals.set(containerIds, error);
    throw error;
  }
}

/** Holds back a step until the components that follow it in the program are declared, and have accepted its nodes. */
export async function unlessRefused(
  containerIds: ContainerIds,
  dependsOn: pulumi.Input<pulumi.Resource[]> = [],
): Promise<pulumi.Resource[]> {
  await Promise.resolve();
  if (refusals.has(containerIds)) throw refusals.get(containerIds);
  return dependsOn as pulumi.Resource[];
}

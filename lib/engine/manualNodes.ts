/** Manually added nodes, from `npx scaling-lab node add` or a plain `docker run`. */
import { MANUAL_NODE_LABEL, LAB_LABEL, SERVICE_LABEL, STACK_LABEL } from "./labels";

/** A container from `docker run` has only its image's labels, whereas a Swarm task also has Docker's service label. */
export const isManuallyAdded = (labels: Record<string, string>): boolean =>
  MANUAL_NODE_LABEL in labels ||
  (STACK_LABEL in labels && !(LAB_LABEL in labels || SERVICE_LABEL in labels));

/** The node's name in the site. A container from `docker run` computes the same with `own-name` in images/base. */
export function toNodeName(
  labels: Record<string, string>,
  containerName: string,
  namePrefix: string,
): string {
  const hasPrefix = containerName.startsWith(namePrefix);
  const name = hasPrefix ? containerName.slice(namePrefix.length) : containerName;
  if (!isManuallyAdded(labels)) return name;
  const sanitized = name.toLowerCase().replaceAll(/[^a-z0-9]/g, "-");
  return labels[MANUAL_NODE_LABEL] ?? sanitized.replace(/-*$/, "");
}

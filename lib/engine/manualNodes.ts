/** The nodes that a person has started: with `npx scaling-lab node add`, or with a plain `docker run`. */
import { HAND_LABEL, LAB_LABEL, STACK_LABEL } from "./labels";
import { SERVICE_LABEL } from "./tasks";

/** A container from `docker run` has only the labels of its image, and a task of a Swarm has those of Docker too. */
export const isByHand = (labels: Record<string, string>): boolean =>
  HAND_LABEL in labels ||
  (STACK_LABEL in labels && !(LAB_LABEL in labels || SERVICE_LABEL in labels));

/** The node's name in the site. A container from `docker run` computes it with images/base/rootfs/usr/local/bin/own-name. */
export function toNodeName(
  labels: Record<string, string>,
  containerName: string,
  namePrefix: string,
): string {
  const hasPrefix = containerName.startsWith(namePrefix);
  const name = hasPrefix ? containerName.slice(namePrefix.length) : containerName;
  if (!isByHand(labels)) return name;
  const own = name.toLowerCase().replaceAll(/[^a-z0-9]/g, "-");
  return labels[HAND_LABEL] ?? own.replace(/-*$/, "");
}

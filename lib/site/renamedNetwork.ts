/**
 * Refuses a network whose resource was renamed without an alias. Pulumi would create it again, although the containers
 * of the site are still in it.
 */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { RecordedNetwork, Topology } from "../plan/topology";
import { parseUrn } from "../provider/protocol";
import { awaitOutputs, isUnknown } from "../pulumi/outputs";
import { refuse } from "../settings/refuseIfAny";
import { isSiteNetwork, type StackState } from "../state/stackState";

/** The site's network in the state. */
export function findRecordedNetwork({ resources }: StackState): RecordedNetwork | undefined {
  const network = resources.find(isSiteNetwork);
  if (!network) return undefined;
  const { driver, ipamConfigs, name = "" } = network.outputs ?? {};
  return { urn: network.urn, name, subnet: ipamConfigs?.[0]?.subnet, driver };
}

export function explainRename({ urn }: RecordedNetwork): string {
  const alias = `{ name: ${JSON.stringify(parseUrn(urn).name)} }`;
  return [
    "components/network.ts: the network's resource was renamed without an alias, which would delete all containers.",
    `Restore the name, or set \`aliases: [...NETWORK_ALIASES, ${alias}]\`.`,
    "To rename the network in Docker instead, change NETWORK_NAME in lib/plan/topology.ts.",
  ].join("\n");
}

/**
 * A preview runs no hooks. It knows the id of a network that stays, so an unknown id without a new name or subnet shows
 * that no alias has matched.
 *
 * @throws pulumi.RunError, which fails the program even if nobody awaits the result
 */
export async function previewRename(
  network: docker.Network,
  { name, recorded: last, subnet }: Topology["network"],
): Promise<void> {
  if (!last || !pulumi.runtime.isDryRun()) return;
  const isSame = last.name === name && last.subnet === subnet;
  const isRenamed = last.urn !== (await awaitOutputs(network.urn));
  if (isSame && isRenamed && (await isUnknown(network.id))) refuse(explainRename(last));
}

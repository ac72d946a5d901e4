/**
 * Refuses a network whose resource was renamed without an alias. Pulumi would create it again, although the containers
 * of the site are still in it.
 */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { parseUrn } from "../provider/protocol";
import { awaitOutputs, isUnknown } from "../pulumi/outputs";
import { refuse } from "../settings/refuseIfAny";
import { readStackState } from "../state/readStackState";
import { isSiteNetwork } from "../state/stackState";
import { siteNameOf } from "./labResource";

export interface RecordedNetwork {
  urn: string;
  outputs: { name: string; ipamConfigs?: { subnet?: string }[] };
}

/** The network that the state records for the site of a component. */
export async function readRecordedNetwork(
  component: pulumi.Resource,
): Promise<RecordedNetwork | undefined> {
  const { resources } = await readStackState(siteNameOf(component));
  return resources.find(isSiteNetwork) as RecordedNetwork | undefined;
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
  { name, subnet }: { name: string; subnet: string },
  recorded: Promise<RecordedNetwork | undefined>,
): Promise<void> {
  const last = await recorded;
  if (!last || !pulumi.runtime.isDryRun()) return;
  const isSame = last.outputs.name === name && last.outputs.ipamConfigs?.[0]?.subnet === subnet;
  const isRenamed = last.urn !== (await awaitOutputs(network.urn));
  if (isSame && isRenamed && (await isUnknown(network.id))) refuse(explainRename(last));
}

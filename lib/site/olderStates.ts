/** The aliases, options and inputs that keep a resource of an older state from being replaced. */
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../engine/containerPlan";
import { KEY_SECRET } from "../plan/containerSettings";
import type { StackState } from "../state/stackState";

/** In states of format 1, the network has no parent component. */
export const NETWORK_ALIASES = [{ parent: pulumi.rootStackResource }];

/** A node stays the same resource when a site stops using a compose file. */
export const NODE_ALIASES = [{ type: "lab:index:ComposeNode" }];

/** For `ignoreChanges`: older states have `volumeOptions` in their mounts. Dropping them would replace the container. */
export function listRetiredInputs(
  { containerName }: ContainerPlan,
  volumes: { target: string }[],
  state: Pick<StackState, "mounts">,
): string[] {
  const recorded = state.mounts.get(containerName) ?? [];
  return volumes.flatMap(({ target }, i) =>
    recorded.some((old) => old.target === target && old.volumeOptions)
      ? [`mounts[${i}].volumeOptions`]
      : [],
  );
}

/** Older states have the gossip key as a build argument. The Dockerfile ignores it, but removing it would replace the nodes. */
export function keepRetiredBuildArgs(
  imageName: string,
  identity: Record<"gossipKey" | "labId", pulumi.Output<string>>,
  state: Pick<StackState, "buildArgs">,
): Record<string, pulumi.Output<string>> {
  const isRecorded = KEY_SECRET in (state.buildArgs.get(imageName) ?? {});
  return isRecorded ? { SITE: identity.labId, [KEY_SECRET]: identity.gossipKey } : {};
}

import type * as pulumi from "@pulumi/pulumi";
import type { App } from "../lib/plan/app";
import type { Topology } from "../lib/plan/topology";
import type { ManualNodesInputs } from "../resources/manualNodes";
import { LabResource, siteNameOf, type Args } from "../lib/site/labResource";
import type { ReleaseInputs } from "../rollout/resources/release";
import type { SiteIdentity } from "./identity";
import type { LabNetwork } from "./network";

export interface RecordReleaseArgs {
  release: Args<ReleaseInputs>;
  /** The resource that is complete when the site serves. */
  serving: pulumi.Resource;
  /** Other resources in the network, if the site has them. */
  others: (pulumi.Resource | undefined)[];
  network: LabNetwork;
  identity: SiteIdentity;
}

/** Declares the last resources of a site. Neither of them creates anything on the engine. */
export function recordRelease(args: RecordReleaseArgs, opts: pulumi.ResourceOptions): void {
  const { release, serving, others, network, identity } = args;

  // `Release` remembers the versions that have served, for `rollback`. Your Pulumi program has its versions in git.
  const last = siteNameOf(opts.parent)
    ? serving
    : new LabResource<ReleaseInputs>("Release", "release", release, {
        ...opts,
        dependsOn: serving,
      });

  // `pulumi destroy` deletes this resource first. That removes manually added nodes, which would keep the network in use.
  new LabResource<ManualNodesInputs>(
    "HandMadeNodes",
    "handMade",
    { labId: identity.labId, network: network.id },
    { ...opts, dependsOn: [last, ...others].filter((resource) => resource !== undefined) },
  );
}

export function buildReleaseInputs(
  { app, images: names }: Pick<Topology, "app" | "images">,
  { webapp, built }: { webapp: pulumi.Output<string>; built?: pulumi.Output<string>[] },
): Args<ReleaseInputs> {
  return {
    image: webapp,
    __settings: pickVersionSettings(app),
    __imageName: names.webapp,
    __built: built,
  };
}

/** The settings that an image needs to serve again after a rollback. */
export const pickVersionSettings = ({ hasAgent, health, port }: App) => ({
  hasAgent,
  health,
  port,
});

import * as pulumi from "@pulumi/pulumi";
import type { App } from "../lib/plan/app";
import type { Version } from "../lib/settings/version";
import { LabResource, siteNameOf, type Args } from "../lib/site/labResource";
import { CommitReader } from "../lib/state/commits";
import type { SourceFolder } from "../lib/state/fileSources";
import type { ManualNodesInputs } from "../resources/manualNodes";
import type { ReleaseInputs } from "../rollout/resources/release";
import type { SiteIdentity } from "./identity";
import type { LabNetwork } from "./network";

export interface ImageSource {
  image: pulumi.Input<string>;
  folders: SourceFolder[];
}

export interface RecordReleaseArgs {
  version: Args<Version>;
  /** The name under which the engine keeps the images of earlier versions. Not needed if a registry keeps them. */
  imageName?: string;
  /** Ids of the images that the site has built. Each is removed once no version needs it. */
  built?: pulumi.Output<string>[];
  /** The application's images, each with the files from which this update builds it. Their commit names the version. */
  sources?: ImageSource[];
  /** What this update changes that a rollback would not undo. */
  changes?: ReleaseInputs["__changes"];
  /** The resource that is complete when the site serves. */
  serving: pulumi.Resource;
  /** Other resources in the network, if the site has them. */
  others: (pulumi.Resource | undefined)[];
  network: LabNetwork;
  identity: SiteIdentity;
}

/**
 * Declares the last resources of a site. Neither of them creates anything on the engine.
 *
 * @returns the resource that is complete when the version is recorded
 */
export function recordRelease(
  args: RecordReleaseArgs,
  opts: pulumi.ResourceOptions,
): pulumi.Resource {
  const { version, imageName, built, changes, serving, others, network, identity } = args;
  const { image, ...settings } = version;
  const release = {
    image,
    __settings: settings,
    __imageName: imageName,
    __built: built,
    __changes: changes,
    __checkedOut: siteNameOf(opts.parent) ? undefined : findCheckedOut(args.sources),
  };

  // `Release` remembers the versions that have served, for `rollback`. A site inside a user's Pulumi program gets no
  // `Release`, because that user rolls back by reverting the program in git.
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
  return last;
}

/** A preview neither shows nor compares the commits, so it does not ask git. */
const findCheckedOut = (sources: ImageSource[] = []) =>
  pulumi.runtime.isDryRun() ? (pulumi.unknown as never) : listCheckedOut(sources);

async function listCheckedOut(sources: ImageSource[]) {
  const commits = new CommitReader();
  const read = sources.map(async ({ folders, image }) => {
    const commit = await commits.read(folders);
    return commit ? [{ image, commit }] : [];
  });
  const checkedOut = (await Promise.all(read)).flat();
  return checkedOut.length > 0 ? checkedOut : undefined;
}

/** An image, with the settings that it needs to serve again after a rollback. */
export function buildVersion(
  image: pulumi.Input<string>,
  { hasAgent, health, port }: App,
): Args<Version> {
  return { image, hasAgent, health, port };
}

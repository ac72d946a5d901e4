/**
 * Decides when a site replaces the shared proxy. Each site builds its own image `ha`, so a different id says nothing.
 * Only a higher version or newer packages count, which keeps two sites from replacing the proxy back and forth.
 */
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { SHARED_PROXY_LABEL } from "../../lib/engine/labels";
import { isUnknown } from "../../lib/provider/resourceType";

/** Why an update replaces the shared proxy. A preview cannot know the packages of an image that is not built yet. */
export type ReplacementReason = "newer version" | "newer packages" | "depends on the build";

/** What the shared proxy runs, or what a site could give it. */
export interface ProxyImage {
  /** See SHARED_PROXY_VERSION. */
  version: number;
  /** Id of the image. */
  image: string;
}

export const toProxyImage = ({ Config, Image }: Docker.ContainerInspectInfo): ProxyImage => ({
  version: Number(Config.Labels[SHARED_PROXY_LABEL]),
  image: Image,
});

/**
 * @param lastImage the site's image in its last update. A site that joins or keeps its image leaves the packages alone,
 *   because it must not interrupt the other sites
 * @returns undefined if the proxy stays
 */
export async function findReplacementReason(
  running: ProxyImage,
  offered: ProxyImage,
  lastImage: string | undefined,
): Promise<ReplacementReason | undefined> {
  if (offered.version > running.version) return "newer version";
  if (offered.version !== running.version) return undefined;
  if (lastImage === undefined || lastImage === offered.image) return undefined;
  if (isUnknown(offered.image)) return "depends on the build";
  const current = await readInstallTimes(running.image);
  const next = await readInstallTimes(offered.image);
  const isAnyNewer = next.first > current.first || next.last > current.last;
  const isAnyOlder = next.first < current.first || next.last < current.last;
  return isAnyNewer && !isAnyOlder ? "newer packages" : undefined;
}

/**
 * When an image installed its first packages (the base image's) and its last (HAProxy), as Unix time; 0 if the image is
 * gone. The image's own date would mislead, because a build takes these layers from Docker's cache.
 */
async function readInstallTimes(image: string): Promise<{ first: number; last: number }> {
  const history = connectDocker().getImage(image).history() as Promise<Layer[]>;
  const layers = (await history.catch(ignoreNotFound)) ?? [];
  const installs = layers.filter(({ CreatedBy }) => CreatedBy.includes("apt-get install"));
  // The history begins with the newest layer.
  return { first: installs.at(-1)?.Created ?? 0, last: installs.at(0)?.Created ?? 0 };
}

interface Layer {
  Created: number;
  CreatedBy: string;
}

/** The announcement of a replacement, in the inputs of the site's entry. */
export interface Replacement {
  reason: ReplacementReason;
  /** The host names of all sites behind the proxy. */
  interrupts: string[];
}

export function formatReplacement(container: string, { reason, interrupts }: Replacement): string {
  const condition =
    reason === "depends on the build" ? "if the build installs newer packages, " : "";
  return (
    `sharePorts: ${condition}this update replaces the shared proxy ${container}, ` +
    `which interrupts all of its sites for some seconds: ${interrupts.join(", ")}`
  );
}

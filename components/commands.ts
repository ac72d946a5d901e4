import * as pulumi from "@pulumi/pulumi";
import type { App } from "../lib/plan/app";
import { LabResource } from "../plugins/labResource";
import type { ReleaseInputs } from "../rollout/release";
import { createContainer, describeContainer } from "./container";
import type { Images, LabImages } from "./images";
import type { Site } from "./site";

/** The container that collects log lines for `logs --central`. It exists only with `centralLogs`. */
export function createCollector(site: Site, image: pulumi.Input<string>) {
  const { collector } = site.topology;
  if (!collector) return undefined;
  const container = describeContainer(site, collector, image);
  const own = { mounts: [describeLogVolume(site)], ports: undefined, uploads: undefined };
  return createContainer(site, { ...container, ...own });
}

/** It is created with the container, and Pulumi never removes it. So the lines stay when `centralLogs` is switched off. */
export const describeLogVolume = ({ topology, labId, labels }: Site) => ({
  type: "volume",
  source: pulumi.interpolate`${topology.network.name}-logs-${labId}`,
  // Where images/base/rootfs/etc/s6/collect writes the files.
  target: "/var/log/central",
  volumeOptions: { labels },
});

/** What an image needs beside itself to serve again. */
export const describeVersion = ({ hasAgent, health, port }: App) => ({ hasAgent, health, port });

/**
 * Records the version that serves, for `rollback`, and represents the nodes of `node add`. Pulumi does not change them.
 * But `pulumi destroy` begins with the last resource, and removes them before the network that they use.
 *
 * @param last is complete when the site serves
 * @param others leave the network before those nodes too
 * @param release what differs from the version of the lab
 */
export function recordSite(
  site: Site,
  images: Images & Partial<LabImages>,
  last: pulumi.Resource,
  others: (pulumi.Resource | undefined)[],
  release?: Partial<ReleaseInputs>,
): void {
  const { config, labId, network, topology } = site;
  const inputs: ReleaseInputs = {
    image: images.webapp,
    __settings: describeVersion(topology.app),
    __imageName: topology.images.webapp,
    __built: images.built,
    ...release,
  };
  // The user's own program has its earlier versions in git.
  const recorded = config.site
    ? last
    : new LabResource("Release", "release", site, inputs, { dependsOn: last });
  const dependsOn = [recorded, ...others].filter((it) => it !== undefined);
  const handMade = { labId, network: network.id };
  new LabResource("HandMadeNodes", "handMade", site, handMade, { dependsOn });
}

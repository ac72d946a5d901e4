import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../lib/engine/containerPlan";
import { GENERATION_LABEL } from "../lib/engine/labels";
import { aliasesOf, describeSettings, KEY_FILE, SECRETS } from "../lib/plan/containerSettings";
import { resourceName } from "../lib/settings/labConfig";
import type { Runner } from "../rollout/resources";
import { prepareContainer, type Mount } from "./hooks";
import type { Site } from "./site";

/** Describes a container of the plan: the balancer, a web node or the log collector. */
export function describeContainer(site: Site, plan: ContainerPlan, image: pulumi.Input<string>) {
  const { found, gossipKey, labels, network, topology } = site;
  const { address, containerName, name, ports, role, stopSeconds } = plan;
  const settings = describeSettings(plan, "pulumi", topology.app);
  const secrets = Object.entries(role === "backend" ? topology.app.secrets : {});
  // Docker replaces a container that somebody has removed, because this label changes.
  const generation = found.generations[containerName];
  const renewal = generation ? [{ label: GENERATION_LABEL, value: String(generation) }] : [];
  return {
    ...settings,
    name: containerName,
    hostname: name,
    image,
    labels: [...labels, ...settings.labels, ...renewal],
    networksAdvanced: [{ name: network.name, ipv4Address: address, aliases: aliasesOf(plan) }],
    ports,
    destroyGraceSeconds: stopSeconds,
    // Every user of the host can read a container's environment and command line, so secrets are files.
    uploads: [
      { file: KEY_FILE.path, content: gossipKey, permissions: KEY_FILE.permissions },
      ...secrets.map(([file, text]) => ({
        file: `${SECRETS.folder}/${file}`,
        content: pulumi.secret(text),
        permissions: SECRETS.permissions,
      })),
    ],
  };
}

export type Described = ReturnType<typeof describeContainer>;
/** A description that somebody can have changed. */
export type Changed = docker.ContainerArgs &
  Pick<Described, "hostname" | "name"> & { mounts?: Mount[] };

export function createContainer(
  { config, parent, recordedMounts }: Site,
  container: Changed,
  opts?: pulumi.CustomResourceOptions,
) {
  const mounts: Mount[] | undefined = container.mounts;
  // The hook labels the volumes. A state that has `volumeOptions` keeps them until the container is replaced for another reason.
  const labelled = recordedMounts.get(container.name)?.filter((mount) => mount.volumeOptions);
  const ignoreChanges = (mounts ?? []).flatMap(({ target }, i) =>
    labelled?.some((mount) => mount.target === target) ? [`mounts[${i}].volumeOptions`] : [],
  );
  const withoutOptions = mounts?.map((mount) => ({ ...mount, volumeOptions: undefined }));
  return new docker.Container(
    resourceName(config, container.hostname),
    { ...container, mounts: withoutOptions },
    {
      // The application was in a compose file before.
      aliases: [{ type: "lab:index:ComposeNode" }],
      deleteBeforeReplace: true,
      hooks: prepareContainer(mounts ?? []),
      ignoreChanges,
      parent,
      ...opts,
    },
  );
}

/** Runs the nodes of the lab. */
export const runInContainers = (site: Site, image: pulumi.Input<string>): Runner => ({
  version: image,
  settingsOf(node) {
    const { app } = site.topology;
    // Docker can change these in a running container.
    const changeable = { memory: undefined, memorySwap: undefined, restart: undefined };
    const settings = { ...describeSettings(node, "pulumi", app), ...changeable };
    return [settings, node.address, node.ports, app.secrets];
  },
  describe: (node) => describeContainer(site, node, image),
  create: (node, _step, opts) => createContainer(site, describeContainer(site, node, image), opts),
});

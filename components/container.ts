/** The arguments and options of `docker.Container` that the nodes, the balancer and the log collector share. */
import * as pulumi from "@pulumi/pulumi";
import type { Existing } from "../lib/checks/planSite";
import type { ContainerPlan } from "../lib/engine/containerPlan";
import { GENERATION_LABEL } from "../lib/engine/labels";
import type { App } from "../lib/plan/app";
import {
  aliasesOf,
  buildContainerSettings,
  KEY_FILE,
  SECRETS,
} from "../lib/plan/containerSettings";
import { prepareContainer, type Mount } from "./hooks";
import type { SiteIdentity } from "./identity";
import type { LabNetwork } from "./network";

export interface LabContainerArgs {
  /** Id of the image. */
  image: pulumi.Input<string>;
  network: LabNetwork;
  identity: SiteIdentity;
  existing: Pick<Existing, "generations" | "mounts">;
  /** The application that a node runs. The balancer and the log collector have none. */
  app?: Pick<App, "env" | "hasAgent" | "memory" | "secrets">;
  mounts?: Mount[];
}

const NO_APP = { env: {}, hasAgent: false, secrets: {} };

export function buildContainerArgs(plan: ContainerPlan, args: LabContainerArgs) {
  const { image, network, identity, existing, app = NO_APP, mounts } = args;
  const settings = buildContainerSettings(plan, "pulumi", app);
  // If someone has removed the container, this label changes, so that Pulumi creates it again.
  const generation = existing.generations[plan.containerName];
  const renewal = generation ? [{ label: GENERATION_LABEL, value: String(generation) }] : [];
  return {
    ...settings,
    name: plan.containerName,
    hostname: plan.name,
    image,
    ports: plan.ports,
    networksAdvanced: [{ name: network.name, ipv4Address: plan.address, aliases: aliasesOf(plan) }],
    labels: [...identity.labels, ...settings.labels, ...renewal],
    destroyGraceSeconds: plan.stopSeconds,
    // The hook `prepareContainer` applies the volume options.
    mounts: mounts?.map((mount) => ({ ...mount, volumeOptions: undefined })),
    // Secrets are files, because every user of the host can read a container's environment and command line.
    uploads: [
      { file: KEY_FILE.path, content: identity.gossipKey, permissions: KEY_FILE.permissions },
      ...Object.entries<string>(app.secrets).map(([file, text]) => ({
        file: `${SECRETS.folder}/${file}`,
        content: pulumi.secret(text),
        permissions: SECRETS.permissions,
      })),
    ],
  };
}

export function buildContainerOptions(
  plan: ContainerPlan,
  { existing, mounts = [] }: LabContainerArgs,
): pulumi.CustomResourceOptions {
  // Older states have `volumeOptions`. Removing them alone is no reason to replace a container.
  const withOptions = existing.mounts.get(plan.containerName)?.filter((old) => old.volumeOptions);
  const ignoreChanges = mounts.flatMap(({ target }, i) =>
    withOptions?.some((old) => old.target === target) ? [`mounts[${i}].volumeOptions`] : [],
  );
  return {
    // The container stays the same resource when a site stops using a compose file.
    aliases: [{ type: "lab:index:ComposeNode" }],
    // Two containers cannot have the same name, address and ports.
    deleteBeforeReplace: true,
    hooks: prepareContainer(mounts),
    ignoreChanges,
  };
}

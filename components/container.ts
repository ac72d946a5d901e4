/** The arguments of `docker.Container` that the nodes, the balancer and the log collector share. */
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../lib/engine/containerPlan";
import { GENERATION_LABEL } from "../lib/engine/labels";
import type { App } from "../lib/plan/app";
import {
  aliasesOf,
  buildContainerSettings,
  EMPTY_FILE,
  KEY_FILE,
  SECRETS,
} from "../lib/plan/containerSettings";
import type { Findings } from "../lib/site/planSite";
import type { VolumeMount } from "./hooks";
import type { SiteIdentity } from "./identity";
import type { LabNetwork } from "./network";

export interface LabContainerArgs {
  /** Id of the image. */
  image: pulumi.Input<string>;
  network: LabNetwork;
  identity: SiteIdentity;
  findings: Pick<Findings, "generations" | "mounts">;
  /** The application that a node runs. The balancer and the log collector have none. */
  app?: Pick<App, "env" | "isEnvSecret" | "hasAgent" | "memory" | "secrets">;
  volumes?: VolumeMount[];
}

const NO_APP = { env: {}, hasAgent: false, secrets: {} };

export function buildContainerArgs(plan: ContainerPlan, args: LabContainerArgs) {
  const { image, network, identity, findings, app = NO_APP, volumes } = args;
  // Manually added nodes get the same settings, with the origin "hand" instead of "pulumi".
  const settings = buildContainerSettings(plan, "pulumi", app);
  // The plan raises the generation of a container that someone has removed. The new label makes Pulumi create it again.
  const generation = findings.generations[plan.containerName];
  const generationLabel = generation
    ? [{ label: GENERATION_LABEL, value: String(generation) }]
    : [];
  return {
    name: plan.containerName,
    hostname: plan.name,
    image,
    envs: args.app?.isEnvSecret ? pulumi.secret(settings.envs) : settings.envs,
    networksAdvanced: [{ name: network.name, ipv4Address: plan.address, aliases: aliasesOf(plan) }],
    labels: [...identity.labels, ...settings.labels, ...generationLabel],
    restart: settings.restart,
    destroyGraceSeconds: plan.stopSeconds,
    memory: settings.memory,
    memorySwap: settings.memorySwap,
    capabilities: settings.capabilities,
    securityOpts: settings.securityOpts,
    logDriver: settings.logDriver,
    logOpts: settings.logOpts,
    mounts: volumes?.map(({ source, target }) => ({ type: "volume", source, target })),
  } satisfies docker.ContainerArgs;
}

/** The nodes and the balancer also publish ports, and need the gossip key to be members of the cluster. */
export function buildMemberArgs(plan: ContainerPlan, args: LabContainerArgs) {
  const { identity, app = NO_APP } = args;
  return {
    ...buildContainerArgs(plan, args),
    ports: plan.ports,
    // Secrets are files, because every user of the host can read a container's environment and command line.
    uploads: [
      { file: KEY_FILE.path, content: identity.gossipKey, permissions: KEY_FILE.permissions },
      ...Object.entries<string>(app.secrets).map(([file, text]) => ({
        file: `${SECRETS.folder}/${file}`,
        ...(text === "" ? EMPTY_FILE : { content: pulumi.secret(text) }),
        permissions: SECRETS.permissions,
      })),
    ],
  } satisfies docker.ContainerArgs;
}

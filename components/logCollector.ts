import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../lib/engine/containerPlan";
import { resourceName } from "../lib/site/labResource";
import { buildContainerArgs, buildContainerOptions, type LabContainerArgs } from "./container";

export interface LogCollectorArgs extends Omit<LabContainerArgs, "app" | "mounts"> {
  /** Name and address of the container; undefined unless `centralLogs` is set. */
  container?: ContainerPlan;
}

/** Creates the container that collects log lines for `npx scaling-lab logs --central`. */
export function createLogCollector(args: LogCollectorArgs, opts: pulumi.ResourceOptions) {
  const { container } = args;
  if (!container) return undefined;
  const withVolume = { ...args, mounts: [buildLogMount(args)] };
  return new docker.Container(
    resourceName(container.name, opts.parent),
    // The collector publishes no port and takes no part in gossip.
    { ...buildContainerArgs(container, withVolume), ports: undefined, uploads: undefined },
    { ...buildContainerOptions(container, withVolume), ...opts },
  );
}

/** The volume is not a Pulumi resource, so the logs survive when `centralLogs` is switched off. */
export function buildLogMount({
  network,
  identity,
}: Pick<LogCollectorArgs, "network" | "identity">) {
  return {
    type: "volume",
    source: pulumi.interpolate`${network.plannedName}-logs-${identity.labId}`,
    // images/base/rootfs/etc/s6/collect writes the files here.
    target: "/var/log/central",
    volumeOptions: { labels: identity.labels },
  };
}

import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../lib/engine/containerPlan";
import { resourceName } from "../lib/site/labResource";
import { listRetiredInputs } from "../lib/site/olderStates";
import { buildContainerArgs, type LabContainerArgs } from "./container";
import { containerHooks } from "./hooks";

export interface LogCollectorArgs extends Omit<LabContainerArgs, "app" | "volumes"> {
  /** Name and address of the container; undefined unless `centralLogs` is set. */
  container?: ContainerPlan;
}

/** Creates the container that collects log lines for `npx scaling-lab logs --central`. */
export function createLogCollector(args: LogCollectorArgs, opts: pulumi.ResourceOptions) {
  const { container, findings } = args;
  if (!container) return undefined;
  const volumes = [buildLogMount(args)];
  return new docker.Container(
    resourceName(container.name, opts.parent),
    buildContainerArgs(container, { ...args, volumes }),
    {
      parent: opts.parent,
      // Two containers cannot have the same name and address.
      deleteBeforeReplace: true,
      hooks: containerHooks(volumes),
      ignoreChanges: listRetiredInputs(container, volumes, findings),
    },
  );
}

/** The volume is not a Pulumi resource, so the logs survive when `centralLogs` is switched off. */
export function buildLogMount({
  network,
  identity,
}: Pick<LogCollectorArgs, "network" | "identity">) {
  return {
    source: pulumi.interpolate`${network.plannedName}-logs-${identity.labId}`,
    // images/base/rootfs/etc/s6/collect writes the files here.
    target: "/var/log/central",
    labels: identity.labels,
  };
}

import type * as pulumi from "@pulumi/pulumi";
import type { LabContainerArgs } from "../../components/container";
import { WebApp } from "../../components/webapp";
import type { Findings, FoundBackend } from "../../lib/site/planSite";
import type { DeclaredNodes } from "../../rollout/components/rollout";
import { ComposeWebApp, type ComposeWebAppArgs } from "./composeWebApp";

type PerBackend = "backend" | "image" | "rollout";

export interface NodesArgs extends Omit<
  ComposeWebAppArgs,
  PerBackend | "after" | "beforeBalancer"
> {
  /** In the order of the update: the routed services, with dependencies first, and then the web service. */
  backends: Pick<ComposeWebAppArgs, PerBackend>[];
  findings: Pick<Findings, "generations" | "mounts">;
}

interface HostedNodes extends DeclaredNodes {
  /** By name. `rolloutDone` does not always cover the relays, because they can be replaced together with the balancer. */
  relays: Record<string, pulumi.CustomResource>;
  /** Gives those relays the balancer's last prerequisite, which is declared after the nodes. They wait for this call. */
  setBalancerCheck: (check: pulumi.Resource) => void;
}

/** Declares the nodes of all services. An update replaces one service after the other. */
export function declareNodes(
  { backends, ...shared }: NodesArgs,
  opts: pulumi.ResourceOptions,
): HostedNodes {
  let setBalancerCheck!: HostedNodes["setBalancerCheck"];
  const beforeBalancer = new Promise<pulumi.Resource>((resolve) => {
    setBalancerCheck = resolve;
  });
  const all: HostedNodes = {
    containerIds: {},
    steps: [],
    rolloutDone: [],
    relays: {},
    setBalancerCheck,
  };
  for (const { backend, image, rollout } of backends) {
    const { app, nodes, service } = backend;
    const name = service ? `webapp.${service}` : "webapp";
    const after = [...all.rolloutDone];
    // The lab's application, and any application on its base image, runs as in the lab.
    const declared = app.node
      ? new ComposeWebApp(name, { ...shared, backend, image, rollout, after, beforeBalancer }, opts)
      : new WebApp(name, { ...shared, ...mountVolumes(backend), nodes, app, image, rollout }, opts);
    Object.assign(all.containerIds, declared.containerIds);
    all.steps.push(...declared.steps);
    all.rolloutDone.push(...declared.rolloutDone);
    if (declared instanceof ComposeWebApp && declared.relay) {
      all.relays[backend.relay!.name] = declared.relay;
    }
  }
  return all;
}

/** `buildContainerArgs` mounts these in each node. */
function mountVolumes({ volumes = {} }: FoundBackend): Pick<LabContainerArgs, "volumes"> {
  const mounts = Object.entries(volumes).map(([target, source]) => ({ source, target }));
  return mounts.length > 0
    ? { volumes: mounts.sort((a, b) => a.target.localeCompare(b.target)) }
    : {};
}

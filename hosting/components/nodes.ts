import type * as pulumi from "@pulumi/pulumi";
import { WebApp } from "../../components/webapp";
import type { Existing } from "../../lib/checks/planSite";
import type { DeclaredNodes } from "../../rollout/resources";
import { ComposeWebApp, type ComposeWebAppArgs } from "./composeWebApp";

type PerBackend = "backend" | "image" | "rollout";

export interface NodesArgs extends Omit<ComposeWebAppArgs, PerBackend | "after"> {
  /** In the order of the update: the routed services, with dependencies first, and then the web service. */
  backends: Pick<ComposeWebAppArgs, PerBackend>[];
  existing: Pick<Existing, "generations" | "mounts">;
}

export type HostedNodes = DeclaredNodes & Pick<ComposeWebApp, "relayIds">;

/** Declares the nodes of all services. An update replaces one service after the other. */
export function declareNodes(
  { backends, ...shared }: NodesArgs,
  opts: pulumi.ResourceOptions,
): HostedNodes {
  const all: HostedNodes = { containerIds: {}, relayIds: {}, steps: [], rolloutDone: [] };
  for (const { backend, image, rollout } of backends) {
    const { app, nodes, service } = backend;
    const name = service ? `webapp.${service}` : "webapp";
    const after = [...all.rolloutDone];
    // The lab's application, and any application on its base image, runs as in the lab.
    const declared = app.node
      ? new ComposeWebApp(name, { ...shared, backend, image, rollout, after }, opts)
      : new WebApp(name, { ...shared, nodes, app, image, rollout }, opts);
    Object.assign(all.containerIds, declared.containerIds);
    if (declared instanceof ComposeWebApp) Object.assign(all.relayIds, declared.relayIds);
    all.steps.push(...declared.steps);
    all.rolloutDone.push(...declared.rolloutDone);
  }
  return all;
}

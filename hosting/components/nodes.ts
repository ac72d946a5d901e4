import type * as pulumi from "@pulumi/pulumi";
import type { Site } from "../../components/site";
import { WebApp, type Nodes } from "../../components/webapp";
import type { App } from "../../lib/plan/app";
import type { Runner } from "../../rollout/resources";
import { runByCompose, type Shared } from "./composeNode";
import { createRelay } from "./relay";

/**
 * The nodes of the service that visitors open, and of those to which `routes` leads. An update replaces the nodes of one
 * service after the other, and those first that others need.
 */
export function createNodes(
  site: Site,
  imageFor: (app: App) => pulumi.Input<string>,
  shared: Shared,
): Nodes {
  const all: Nodes = { runs: {}, steps: [], last: [] };
  for (const backend of site.backends) {
    const { runs, steps, last } = createBackend(site, backend, imageFor(backend.app), shared, [
      ...all.last,
    ]);
    Object.assign(all.runs, runs);
    all.steps.push(...steps);
    all.last.push(...last);
  }
  return all;
}

/** @param after the nodes of the services before */
function createBackend(
  site: Site,
  backend: Site["backends"][number],
  image: pulumi.Input<string>,
  shared: Shared,
  after: pulumi.Resource[],
): Nodes {
  const { app, former, relay, running, service } = backend;
  // The lab's own application, and those on its base image, run as in the lab.
  if (!app.node) return new WebApp("webapp", { site, image });

  // The original containers of a migration have the names and ports that the relay needs.
  const isNew = running.size === 0 || former.length > 0;
  // Services that start after the balancer call the nodes through the relay.
  const relays: pulumi.Resource[] = [];
  const addRelay = (parent: pulumi.Resource, ...before: pulumi.Resource[]) => {
    const opts = { parent, dependsOn: [site.network, ...after, ...before] };
    if (relay) relays.push(createRelay(site, backend, image, shared.images.ha, opts));
  };
  const runner: Runner = {
    ...runByCompose(site, backend, image, shared, after),
    prepare(parent) {
      // The nodes of earlier versions have the names of the web service until they are replaced.
      if (!isNew) addRelay(parent);
      return [site.network, ...after, ...relays];
    },
  };
  const name = service ? `webapp.${service}` : "webapp";
  const webapp = new WebApp(name, { site, backend, image, runner });
  const { runs, steps, last } = webapp;
  if (isNew) addRelay(webapp, ...last);
  return { runs, steps, last: [...last, ...relays] };
}

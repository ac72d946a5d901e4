/** Observes what a preview does to the containers of a site. */
import type * as pulumi from "@pulumi/pulumi";
import { isRecreated } from "../lib/checks/generations";
import type { ContainerPlan } from "../lib/engine/containerPlan";
import { needsReload } from "../lib/haproxy/needsReload";
import { matchSiteServers } from "../lib/haproxy/siteServers";
import { containersOf } from "../lib/plan/topology";
import { isUnknown, peek } from "../lib/pulumi/outputs";
import type { FoundBackend, PlannedSite } from "../lib/site/planSite";
import { groupCountOf } from "../rollout/checks/planSpares";
import { splitIntoGroups } from "../rollout/groups";
import { BRIEFLY, namesWith, type Fate, type ServiceChange, type SiteChange } from "./containers";
import { isRecordedAsStopped, listRecordedContainers } from "./state";

export interface SiteResources {
  plan: PlannedSite;
  /** By container name without prefix: an output that a preview does not know if it creates or replaces the container. */
  containers: Record<string, pulumi.Output<string> | undefined>;
  /** `built` has the ids of all images that the site builds. */
  images: {
    built: pulumi.Output<string>[];
    ha: pulumi.Output<string>;
    webapp: pulumi.Output<string>;
  };
  /** The images of the services in `routes`. */
  routedImages?: Record<string, pulumi.Output<string>>;
  network: { id: pulumi.Output<string> };
  /** A Swarm has no `spareCheck`. */
  haproxyConfig: { text: pulumi.Output<string>; spareCheck?: pulumi.Output<string> };
  /** What visitors notice while the balancer is replaced. */
  balancerOutage?: string;
  /** How an update replaces the nodes of a service; by default, in a rollout with spare nodes. */
  updateOrder?: UpdateOrder;
}

type UpdateOrder = Pick<ServiceChange, "groupCount" | "onSwarm" | "spares">;

/** Waits for the preview of all resources, and returns what it does to them as plain data. */
export async function observeSite(args: SiteResources): Promise<SiteChange> {
  const { plan, images } = args;
  const { findings, recorded: state, topology } = plan;
  const recorded = listRecordedContainers(state);
  const declared = containersOf(topology).map(({ name }) => name);
  const text = (await peek(args.haproxyConfig.text)) ?? "";
  const lastText = state.haproxyConfig ?? text;
  const isNode = matchSiteServers(text, declared);

  const { runningUnrecorded = [] } = findings;

  const observe = async ({ containerName, name }: ContainerPlan) => {
    const id = args.containers[name];
    let fate: Fate = name in findings.toRestore ? "restore" : "keep";
    if (id && (await isUnknown(id))) {
      const exists = recorded.includes(name) || runningUnrecorded.includes(containerName);
      fate = exists ? "replace" : "add";
      if (isRecreated(containerName, findings.generations, state)) fate = "recreate";
    }
    return { name, fate, wasStopped: isRecordedAsStopped(state, containerName) };
  };

  const observeService = async (backend: FoundBackend) => {
    const { nodes, originalContainers, relay, service, spares } = backend;
    const updateOrder = args.updateOrder ?? {
      groupCount: splitIntoGroups(nodes, groupCountOf(backend)).length,
      spares: { ...spares, names: spares.nodes.map(({ name }) => name) },
    };
    const names = nodes.map(({ name }) => name);
    return {
      service,
      nodes: await Promise.all(nodes.map(observe)),
      relay: relay && (await observe(relay)),
      isImageUnknown: await isUnknown(args.routedImages?.[service] ?? images.webapp),
      // A rollout runs before the balancer gets the new file.
      reloadsToAddNodes: needsReload(lastText, lastText, isNode, names),
      ...updateOrder,
      originalContainers,
      stopsOriginalsFirst: backend.stopsOriginalsFirst,
    };
  };

  const services = await Promise.all(plan.backends.map(observeService));
  const replaced = services.flatMap(({ nodes }) => namesWith("replace", nodes));
  const { spareCheck } = args.haproxyConfig;
  const isBalancerRunning = !(topology.balancer.name in findings.toRestore);
  return {
    services,
    hasSpareBalancer: isBalancerRunning && spareCheck && (await isUnknown(spareCheck)),
    balancer: (await observe(topology.balancer)).fate,
    isBalancerImageUnknown: await isUnknown(images.ha),
    balancerOutage: args.balancerOutage ?? `nobody can open the site ${BRIEFLY}`,
    collector: topology.collector && (await observe(topology.collector)),
    removed: recorded.filter((name) => !declared.includes(name)),
    isNetworkReplaced:
      recorded.length + runningUnrecorded.length > 0 && (await isUnknown(args.network.id)),
    hasUnfinishedPush: findings.hasUnfinishedPush,
    needsReload: needsReload(lastText, text, isNode, replaced),
  };
}

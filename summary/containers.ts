/** Turns what a preview does to a site's containers into its effects. Pure functions. */
import type { SparePlan } from "../lib/checks/host";
import { formatList } from "../lib/text/formatList";
import { DEPENDS_ON_IMAGE, noEffects, type Effects } from "./effects";

/** `recreate`: someone has removed the container. `restore`: it exists, but does not serve. */
export type Fate = "add" | "keep" | "recreate" | "replace" | "restore";

export interface ContainerChange {
  /** Such as `s1`, without the site's prefix. */
  name: string;
  fate: Fate;
  /** Whether the state records the container as stopped, which makes Pulumi replace it. */
  wasStopped?: boolean;
}

/** How a Swarm replaces the task of a node. */
export interface SwarmOrder {
  startsFirst: boolean;
  /** Whether the Dockerfile has a `HEALTHCHECK`, for which Swarm waits before it stops the old task. */
  hasHealthcheck: boolean;
  hasAgent: boolean;
}

/** The nodes of one service. */
export interface ServiceChange {
  /** Empty for the web service. */
  service: string;
  nodes: ContainerChange[];
  relay?: ContainerChange;
  /** Whether only the update will know the nodes' image. */
  isImageUnknown: boolean;
  /** Whether the Runtime API cannot add these nodes. */
  reloadsToAddNodes?: boolean;
  /** Number of groups in which an update replaces the nodes. */
  groupCount: number;
  /** Undefined on a Swarm, which replaces each group in place. */
  spares?: Pick<SparePlan, "inPlace" | "warning"> & { names: string[] };
  onSwarm?: SwarmOrder;
  /** The containers of `docker compose up` from which the nodes take over. */
  originalContainers: string[];
  /** See `BackendFindings`. */
  stopsOriginalsFirst?: string;
}

export interface SiteChange {
  services: ServiceChange[];
  balancer: Fate;
  isBalancerImageUnknown: boolean;
  /** Whether the balancer has a change that a spare balancer checks, unless the balancer's container is missing. */
  hasSpareBalancer?: boolean;
  /** What visitors notice while the balancer is replaced. */
  balancerOutage: string;
  collector?: ContainerChange;
  /** Names of the containers that are no longer declared. */
  removed: string[];
  isNetworkReplaced: boolean;
  /** Whether the Runtime API cannot apply the change of haproxy.cfg. */
  needsReload: boolean;
  /** Whether the balancer has the haproxy.cfg of a failed update. */
  hasUnfinishedPush?: boolean;
  /** An edit can change the nodes in a way that does not reach the spare nodes. */
  isProgramEdited?: boolean;
}

/** How long it takes until another container serves a port. */
export const BRIEFLY = "for a few seconds, or 10 s and more on a busy machine";

export const namesWith = (wanted: Fate, containers: ContainerChange[]) =>
  containers.filter(({ fate }) => fate === wanted).map(({ name }) => name);

export function listContainerEffects(site: SiteChange): Effects {
  const { balancer, collector, removed, services } = site;
  const effects = noEffects();
  const nodes = services.flatMap((service) => service.nodes);
  if (balancer === "add" && nodes.every(({ fate }) => fate === "add")) {
    const names = formatList(["the balancer", ...namesWith("add", nodes)]);
    effects.actions.push(`Creates the site, with ${names}.`);
    for (const service of services) addMigration(effects, service);
    return effects;
  }

  const others = [
    ...services.flatMap(({ relay }) => relay ?? []),
    ...(collector ? [collector] : []),
  ];
  const theBalancer = { name: "the balancer", fate: balancer };
  const all = [theBalancer, ...nodes, ...others];
  const added = namesWith("add", all);
  if (added.length > 0) effects.actions.push(`Adds ${formatList(added)}.`);
  if (removed.length > 0) effects.actions.push(`Removes ${formatList(removed)}.`);
  addRepairs(effects, all);

  if (site.isNetworkReplaced) {
    effects.actions.push("Replaces the network and the site's containers.");
    effects.interruptions.push("the site is down until its nodes serve in the new network");
    return effects;
  }
  for (const service of services) {
    addMigration(effects, service);
    addRollout(effects, service, site.isProgramEdited);
  }
  if (site.hasSpareBalancer && (balancer === "keep" || balancer === "replace")) {
    effects.notes.push("The changed balancer is checked on a spare balancer first.");
  }
  const replaced = namesWith("replace", [theBalancer, ...others]);
  if (replaced.length > 0) effects.actions.push(`Replaces ${formatList(replaced)}.`);
  if (balancer === "replace") {
    effects.interruptions.push(site.balancerOutage);
    if (site.isBalancerImageUnknown) effects.notes.push(DEPENDS_ON_IMAGE);
    return effects;
  }
  if (services.some(({ relay }) => relay?.fate === "replace")) {
    effects.interruptions.push("other containers cannot call the nodes for a few seconds");
  }
  if (site.needsReload) effects.actions.push("Reloads HAProxy with a changed haproxy.cfg.");
  else if (site.hasUnfinishedPush) {
    effects.actions.push(
      "Applies haproxy.cfg again, because a failed update has changed the balancer.",
    );
  }
  return effects;
}

function addRepairs({ actions }: Effects, containers: ContainerChange[]): void {
  const missing = namesWith("recreate", containers);
  if (missing.length > 0) {
    const subject = formatList(missing).replace(/^the /, "The ");
    actions.push(`${subject} ${missing.length > 1 ? "are" : "is"} missing and will be recreated.`);
  }
  const idle = namesWith("restore", containers);
  if (idle.length > 0) {
    actions.push(
      `Restores ${formatList(idle)}, which ${idle.length > 1 ? "do" : "does"} not serve.`,
    );
  }
}

function addMigration(effects: Effects, change: ServiceChange): void {
  const { originalContainers, service, stopsOriginalsFirst: reason } = change;
  if (originalContainers.length === 0) return;
  const names = formatList(originalContainers);
  const outage = service ? `calls to ${service} fail` : "the site is down";
  if (reason) {
    effects.actions.push(`Stops ${names} once all images are built, and then starts the nodes.`);
    effects.interruptions.push(`${outage} until the nodes serve, ${reason}`);
  } else {
    effects.actions.push(`Stops ${names} once the nodes are healthy.`);
    effects.interruptions.push(`${outage} ${BRIEFLY}`);
  }
}

function addRollout(effects: Effects, service: ServiceChange, isProgramEdited = false): void {
  const { groupCount, nodes, onSwarm, spares } = service;
  const replaced = namesWith("replace", nodes);
  if (replaced.length === 0) return;
  const names = formatList(replaced);
  const stopped = namesWith(
    "replace",
    nodes.filter(({ wasStopped }) => wasStopped),
  );
  if (stopped.length > 0) {
    effects.notes.push(
      `A refresh found ${formatList(stopped)} stopped. Such a node is replaced even without a change.`,
    );
  }
  const successor = stopped.length === replaced.length ? "replacement" : "new version";
  // Without spare nodes, only the other groups can serve meanwhile.
  const hasSpares = spares !== undefined && !spares.inPlace;
  const staying = nodes.filter(({ fate }) => fate === "keep" || fate === "replace");
  const keepsOldTask = onSwarm?.startsFirst && onSwarm.hasHealthcheck;
  if (hasSpares || keepsOldTask || (groupCount > 1 && staying.length > 1)) {
    effects.actions.push(`Replaces ${names} in a rolling update.`);
    if (spares?.names.length) {
      const limit = isProgramEdited ? ", without any resource transforms" : "";
      effects.notes.push(
        `The ${successor} is checked on ${formatList(spares.names)} first${limit}.`,
      );
    }
    if (spares?.warning) effects.notes.push(`Note: ${spares.warning}.`);
  } else if (onSwarm?.startsFirst) {
    effects.actions.push(`Replaces ${names}.`);
    effects.interruptions.push(
      "unless the image has a HEALTHCHECK, no node serves until the new version does",
    );
  } else {
    effects.actions.push(`Stops ${names}, and then starts the ${successor}.`);
    effects.interruptions.push(spares?.warning ?? "no node serves until the new version does");
    if (service.reloadsToAddNodes) {
      effects.interruptions.push(
        "the waiting requests fail, because your haproxy.cfg needs a reload to add a node",
      );
    }
  }
  if (onSwarm && !onSwarm.hasAgent) {
    effects.notes.push(
      "A Swarm drains no node, so the application must finish its requests on SIGTERM.",
    );
  }
  if (service.isImageUnknown) effects.notes.push(DEPENDS_ON_IMAGE);
}

/** Splits a project into the services that start before the nodes and the services that start after them. */
import { listServiceDependencies, omit, type ComposeModel, type Service } from "./model";

export interface Split {
  /** The services that run on nodes, their dependencies, and all services that do not depend on them. */
  before: ComposeModel;
  /** Services that depend on a service on nodes, such as a worker or a proxy; undefined if there are none. */
  after?: ComposeModel;
}

/** @param nodeServices names of the services that nodes run */
export function splitProject(model: ComposeModel, nodeServices: string[]): Split {
  const needsNodes = (name: string) =>
    !nodeServices.includes(name) &&
    listServiceDependencies(model, name).some((needed) => nodeServices.includes(needed));
  const selectServices = (isChosen: (name: string) => boolean): ComposeModel => {
    const isKept = (needed: string) => isChosen(needed) && !nodeServices.includes(needed);
    const services: ComposeModel["services"] = {};
    for (const [name, service] of Object.entries(model.services)) {
      if (isChosen(name)) services[name] = filterDependencies(service, isKept);
    }
    return { ...model, services };
  };
  const before = selectServices((name) => !needsNodes(name));
  const after = selectServices(needsNodes);
  return Object.keys(after.services).length > 0 ? { before, after } : { before };
}

/** A model with which `docker compose start` starts the named services in order, without their other dependencies. */
export function selectForStart(model: ComposeModel, names: string[]): ComposeModel {
  const services = names.map((name) => {
    // Compose derives dependencies from these keys. The keys only matter when Compose creates a container.
    const service = omit(model.services[name], "ipc", "network_mode", "pid", "volumes_from");
    return [name, filterDependencies(service, (needed) => names.includes(needed))] as const;
  });
  return { ...model, services: Object.fromEntries(services) };
}

/**
 * Drops dependencies that are not kept, because Compose refuses unknown services. Also drops `profiles`: a service is
 * only in the model if its profile is active.
 */
function filterDependencies(service: Service, isKept: (name: string) => boolean): Service {
  const needs = Object.entries(service.depends_on ?? {}).filter(([name]) => isKept(name));
  const links = service.links?.filter((link) => isKept(link.split(":", 1)[0])) ?? [];
  const filtered: Service = omit(service, "profiles", "depends_on", "links");
  if (needs.length > 0) filtered.depends_on = Object.fromEntries(needs);
  if (links.length > 0) filtered.links = links;
  return filtered;
}

/**
 * The web service, scaled to 0. Compose still creates its networks and volumes, and waits for its dependencies.
 * `deploy` must be absent, because Compose does not wait for a service with 0 replicas.
 */
export const withoutContainers = (service: Service): Service => {
  const { image, build, networks, volumes, depends_on, platform, pull_policy } = service;
  const kept: Service = { image, build, networks, volumes, depends_on };
  if (!build && platform) kept.platform = platform;
  if (!build && pull_policy) kept.pull_policy = pull_policy;
  return { ...kept, scale: 0 };
};

/** Tells queue workers from the workers that may get requests, such as a WebSocket server. In doubt, a worker gets them. */
import { listServiceDependencies, type ComposeModel } from "../compose/model";
import { listNames } from "../compose/nodeModel";
import { isFrontProxy } from "../compose/webService";
import { readProxyConfig } from "../frontProxy/config";
import { canReceiveVisitors, isTunnel } from "../frontProxy/visitorPaths";
import type { Project } from "./project";
import { findWorkers, hasSameImage } from "./workers";

/** The workers to which nothing in the project leads a request. Reads the configuration of the project's proxies. */
export function listQueueWorkers(project: Project): string[] {
  const { model } = project;
  const workers = Object.keys(findWorkers(project));
  if (workers.length === 0) return [];
  const proxied = listProxyTargets(model);
  const unreached = workers.filter(
    (name) => !proxied.includes(name) && !isExposed(model, name) && !isAddressed(model, name),
  );
  // A scheduler that depends on a worker brings no requests.
  return unreached.filter((name) =>
    listDependents(model, name).every((dependent) => unreached.includes(dependent)),
  );
}

/** The queue workers that `depends_on` starts only after the new nodes, and that may stop until then. */
export function listStoppableWorkers(project: Project, queueWorkers: string[]): string[] {
  const { model, nodeServices } = project;
  const leaders = findWorkers(project);
  return queueWorkers.filter(
    (name) =>
      hasSameImage(model, name, leaders[name]) &&
      listDependents(model, name).length === 0 &&
      listServiceDependencies(model, name).some((needed) => nodeServices.includes(needed)),
  );
}

const listDependents = (model: ComposeModel, name: string) =>
  Object.keys(model.services).filter((other) =>
    listServiceDependencies(model, other).includes(name),
  );

/** Whether a service's own definition opens it to requests, including those of another project's proxy. */
function isExposed(model: ComposeModel, name: string): boolean {
  const service = model.services[name];
  const { expose = [], network_mode, networks = {}, ports = [] } = service;
  return (
    ports.length + expose.length > 0 ||
    network_mode !== undefined ||
    Object.keys(networks).some((key) => model.networks?.[key].external) ||
    canReceiveVisitors(service)
  );
}

/** Whether a variable or a command has the service's address, such as `http://chat` or `chat:8080`. */
function isAddressed(model: ComposeModel, name: string): boolean {
  const address = new RegExp(
    listNames(model, name)
      .map((host) => `//${host}(?![\\w.:@-])|(?<![\\w.-])${host}:\\d`)
      .join("|"),
  );
  return Object.values(model.services).some(({ command, environment }) =>
    address.test(JSON.stringify([command, environment])),
  );
}

/** A proxy whose configuration is not known can lead to any service. */
function listProxyTargets(model: ComposeModel): string[] {
  const all = Object.keys(model.services);
  return Object.entries(model.services).flatMap(([name, service]) => {
    if (isTunnel(service)) return all;
    if (!isFrontProxy(service)) return [];
    const { cgiServices, obstacles, upstreams } = readProxyConfig(model, name);
    const hasUnknownTarget = upstreams.some(({ host }) => host === "" || host === "unix");
    if (hasUnknownTarget || obstacles.some(({ isUnread }) => isUnread)) return all;
    return [...cgiServices, ...upstreams.flatMap((upstream) => upstream.service ?? [])];
  });
}

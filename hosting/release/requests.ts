/** Tells queue workers from the workers that may get requests, such as a WebSocket server. In doubt, a worker gets them. */
import { listServiceDependencies, type ComposeModel, type ComposeProject } from "../compose/model";
import { listNames } from "../compose/nodeModel";
import { isFrontProxy } from "../compose/webService";
import { readProxyConfig } from "../frontProxy/config";
import { canReceiveVisitors, isTunnel } from "../frontProxy/visitorPaths";

/** Those of the services to which nothing in the compose file leads a request. */
export function listUnreached(model: ComposeModel, names: string[]): string[] {
  const unreached = names.filter((name) => !isExposed(model, name) && !isAddressed(model, name));
  // A scheduler that depends on a worker brings no requests.
  return unreached.filter((name) =>
    listDependents(model, name).every((dependent) => unreached.includes(dependent)),
  );
}

/** The services on which the nodes depend, or whose address is in the compose file. */
export function listCalled({ model, nodeServices }: ComposeProject): string[] {
  const needed = nodeServices.flatMap((name) => listServiceDependencies(model, name));
  return Object.keys(model.services).filter(
    (name) => needed.includes(name) || isAddressed(model, name),
  );
}

export const listDependents = (model: ComposeModel, name: string) =>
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

/** Whether a variable or a command has the service's address, such as `http://chat`, `chat:8080` or `CHAT_HOST=chat`. */
function isAddressed(model: ComposeModel, name: string): boolean {
  const address = new RegExp(
    listNames(model, name)
      .map(
        (host) =>
          `//${host}(?![\\w.:@-])|(?<![\\w.-])${host}:\\d|(?<![Vv])(?:HOST|[Hh]ost)":"${host}"`,
      )
      .join("|"),
  );
  return Object.values(model.services).some(({ command, environment }) =>
    address.test(JSON.stringify([command, environment])),
  );
}

/** Reads the files of the proxies. A proxy whose configuration is not known can lead to any service. */
export function listProxyTargets(model: ComposeModel): string[] {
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

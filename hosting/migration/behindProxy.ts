/** Finds the application among the services behind a proxy of the compose file. */
import type { ComposeModel, Service } from "../compose/model";
import { listPorts } from "../compose/relay";
import {
  API_NAME,
  baseOf,
  findWebPort,
  isAuxiliary,
  isFrontProxy,
  type WebServiceChoice,
} from "../compose/webService";
import { readProxyConfig } from "../frontProxy/config";
import type { Upstream } from "../frontProxy/config/directives";
import { listLabelled } from "../frontProxy/config/labels";

/** A service to which a proxy forwards requests over plain HTTP. */
export interface Target extends Pick<Upstream, "path"> {
  service: string;
  /** Undefined if the project does not reveal it. */
  port?: number;
}

interface Targets {
  /** The shortest path prefix comes first. */
  targets: Target[];
  /** False if the home page can be somewhere else: in a part of the configuration that was not read, or at a variable. */
  isCertain: boolean;
}

/** Only whole names count, because tools often end in `-ui` or `-web`. */
const APPLICATION_NAME = /^(app|web|webapp|frontend|front|client|www|site|website)$/;
const ADMIN_NAME = /(^|[-_.])admin$/;

/** Whether a service is meant for the site's administrator rather than for visitors. */
const isTool = ({ services }: ComposeModel, name: string) =>
  ADMIN_NAME.test(name) || isAuxiliary(name, services[name]);

/** Paths that a pattern selects are the least likely to be the home page. */
const rankOf = ({ path }: Pick<Upstream, "path">) => path?.length ?? Number.MAX_SAFE_INTEGER;

/** The services behind a service; none if it is no proxy. */
export function listTargets(model: ComposeModel, name: string): Targets {
  if (!isFrontProxy(model.services[name])) return { targets: [], isCertain: true };
  const { obstacles, upstreams } = readProxyConfig(model, name);
  const targets: Target[] = [];
  const others: Upstream[] = [];
  for (const upstream of upstreams.sort((a, b) => rankOf(a) - rankOf(b))) {
    const { isPlain, path, service } = upstream;
    if (!service || !isPlain) others.push(upstream);
    else if (service !== name)
      targets.push({ service, path, port: findPort(upstream, model.services[service]) });
  }
  const hasRival =
    others.length > 0 && (targets.length === 0 || rankOf(others[0]) <= rankOf(targets[0]));
  return { targets, isCertain: !hasRival && !obstacles.some(({ isUnread }) => isUnread) };
}

/** The port to which the labels of a service lead a proxy, which can belong to another project. */
export function findLabelledPort(model: ComposeModel, name: string): number | undefined {
  const upstream = listLabelled(model).find(({ host }) => host === name);
  return upstream && findPort(upstream, model.services[name]);
}

function findPort({ port }: Upstream, service: Service): number | undefined {
  if (port !== "exposed") return port === "unknown" ? undefined : port;
  const exposed = [...listPorts(service), ...(service.imagePorts ?? [])];
  const isForTraefik = Object.keys(service.labels ?? {}).some((key) => key.startsWith("traefik."));
  // Traefik takes the lowest port, whatever listens there. Other proxies choose only among one.
  if (exposed.length === 1 || (isForTraefik && exposed.length > 1)) return Math.min(...exposed);
  return findWebPort(service);
}

/**
 * No list of tools is complete, so only positive evidence decides between several services, never their order.
 *
 * @param entry the service whose port visitors connect to; also the result if it serves the pages itself
 */
export function chooseBehindProxy(model: ComposeModel, entry: string): WebServiceChoice {
  const { services } = model;
  const { isCertain, targets } = listTargets(model, entry);
  const all = Object.keys(services).filter((name) => name !== entry);
  const others = all.filter((name) => !isTool(model, name));
  if (!isCertain && all.length > 0)
    return { candidates: [...(others.length > 0 ? others : all), entry] };
  // A build with several stages, such as of a single-page application, can forward only the requests for its API.
  const isFrontend = baseOf(services[entry]) === "" && targets[0]?.path !== "";
  if (targets.length === 0 || isFrontend) return { service: entry };

  // A site can consist of tools alone.
  const possible =
    others.length > 0 ? targets.filter((target) => others.includes(target.service)) : targets;
  // The proxy reaches the application by another protocol, such as FastCGI, or serves the pages itself.
  if (possible.length === 0) return { candidates: [entry, ...others] };

  const shortest = possible.filter((target) => rankOf(target) === rankOf(possible[0]));
  const candidates = [...new Set(shortest.map(({ service }) => service))];
  const rules: ((name: string) => boolean)[] = [
    () => true,
    (name) => APPLICATION_NAME.test(name),
    (name) => services[name].build !== undefined && !API_NAME.test(name),
  ];
  for (const rule of rules) {
    const matches = candidates.filter(rule);
    if (matches.length === 1) return { service: matches[0] };
  }
  return { candidates };
}

/** The proxy that forwards to a service, or may do so. If there are several, one that publishes a port is preferred. */
export function findProxyOf(model: ComposeModel, service: string): string | undefined {
  const known: string[] = [];
  const possible: string[] = [];
  for (const name of Object.keys(model.services).filter((other) => other !== service)) {
    const { isCertain, targets } = listTargets(model, name);
    if (targets.some((target) => target.service === service)) known.push(name);
    else if (!isCertain) possible.push(name);
  }
  const proxies = known.length > 0 ? known : possible;
  return proxies.find((name) => model.services[name].ports?.length) ?? proxies[0];
}

/** The services that a proxy calls over FastCGI, uwsgi or SCGI. The balancer speaks only HTTP, so nodes cannot run them. */
export function listCgiServices(model: ComposeModel): { proxy: string; service: string }[] {
  return Object.keys(model.services)
    .filter((name) => isFrontProxy(model.services[name]))
    .flatMap((proxy) =>
      readProxyConfig(model, proxy).cgiServices.map((service) => ({ proxy, service })),
    );
}

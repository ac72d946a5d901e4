/**
 * Finds the paths by which visitors reach the services of a compose file, other than the balancer's own ports.
 *
 * The site consists of the services on nodes, whatever a proxy in front serves, and every other application with a
 * public web port. Databases and admin tools on their own ports are not part of it.
 */
import { isLoopback } from "../../lib/engine/address";
import type { Gap } from "../../lib/haproxy/accessGaps";
import type { Callers } from "../../lib/haproxy/proxySettings";
import type { LabConfig } from "../../lib/settings/labConfig";
import { listAddresses } from "../../lib/settings/publishAddress";
import { formatSet } from "../../lib/settings/hints";
import type { ComposeApp } from "../compose/app";
import { readProxyConfig } from "./config";
import type { Upstream } from "./config/directives";
import type { ComposeModel, Port, Service } from "../compose/model";
import {
  baseOf,
  finalBaseOf,
  findWebPort,
  isFrontProxy,
  isLabelled,
  isPublic,
  isTcp,
} from "../compose/webService";

/** A service that nodes run. */
export type ServedService = Pick<ComposeApp, "service" | "port" | "relayPorts" | "needsRelay">;
type SiteSettings = Pick<LabConfig, "httpPort" | "namePrefix" | "publishAddress">;

export interface VisitorPaths {
  gaps: Gap[];
  /** Absent if no visitors come through a relay. */
  callers?: Callers;
}

/** The services that bring visitors into the project. */
interface EntryPoints {
  /** The proxies that visitors reach, each with its gaps. */
  fronts: Map<string, Gap[]>;
  tunnels: string[];
}

const SHARED_CONNECTIONS: Gap = {
  kind: "session",
  text: "visitors who come through a relay share its connections; write the rule with `http-request`",
};

/** Tunnel clients, which bring visitors in from a provider's network and are configured at that provider. */
const TUNNEL = /(^|[/-])(cloudflared|ngrok|tailscale|frpc|newt|playit-agent|localtunnel)$/;
const HOST_NAMES = ["127.0.0.1", "localhost", "host.docker.internal"];

export const isTunnel = (service: Service) => TUNNEL.test(baseOf(service));

/** Whether visitors can enter the project at a service. */
export const canReceiveVisitors = (service: Service): boolean =>
  (service.ports ?? []).some(({ target }) => isWebPort(service, target)) ||
  isFrontProxy(service) ||
  isLabelled(service) ||
  isTunnel(service);

/**
 * @param isGuarded whether the site has an access rule. All relays then identify their callers, so that the rule also
 *   holds for a proxy outside the compose file, and for a new proxy while the update that adds it is still running.
 */
export function findVisitorPaths(
  model: ComposeModel,
  served: ServedService[],
  config: SiteSettings,
  isGuarded = false,
): VisitorPaths {
  const entries = findEntryPoints(model, served, config);
  const visited = served.filter((app) => hasRelayVisitors(model, app, entries));
  const gaps = listGaps(model, served, entries, config);
  if (visited.length > 0) gaps.push(SHARED_CONNECTIONS);

  const relays = (isGuarded ? served : visited).map(({ service }) => service);
  if (relays.length === 0) return { gaps };
  const services = matchInternalCallers(model, served, entries, config);
  return { gaps, callers: { relays, services, proxies: matchTrustedProxies(model, entries) } };
}

function findEntryPoints(
  model: ComposeModel,
  served: ServedService[],
  config: SiteSettings,
): EntryPoints {
  const { services } = model;
  const others = listUnserved(model, served);
  const proxies = others.filter((name) => isFrontProxy(services[name]));
  const tunnels = others.filter((name) => isTunnel(services[name]));
  // A tunnel can lead to any proxy.
  const isReachable = (name: string) =>
    tunnels.length > 0 ||
    isOnExternalNetwork(model, name) ||
    services[name].network_mode !== undefined ||
    services[name].ports?.some(isTcp);
  return {
    fronts: followProxies(model, proxies.filter(isReachable), proxies, served, config),
    tunnels,
  };
}

/** Whether visitors can come through the relay of a service. */
function hasRelayVisitors(
  model: ComposeModel,
  { relayPorts, port, service }: ServedService,
  { fronts, tunnels }: EntryPoints,
): boolean {
  return (
    fronts.size + tunnels.length > 0 ||
    isOnExternalNetwork(model, service) ||
    isLabelled(model.services[service]) ||
    relayPorts.some(({ target }) => target === port)
  );
}

/** The gaps of proxies, tunnels, labels and published ports. */
function listGaps(
  model: ComposeModel,
  served: ServedService[],
  { fronts, tunnels }: EntryPoints,
  config: SiteSettings,
): Gap[] {
  const proxies = [...fronts.keys()];
  // The labels are the configuration of a Traefik in the project, so its own gaps cover them.
  const hasTraefik = proxies.some((name) => finalBaseOf(model.services[name]).endsWith("traefik"));
  return [
    ...[...fronts.values()].flat(),
    ...tunnels.flatMap((name) => listExternalProxyGaps(`the tunnel ${name}`)),
    ...(hasTraefik ? [] : listLabelGaps(model, served)),
    ...listPortGaps(model, served, proxies, config),
  ];
}

/** Patterns for the callers that are no visitors: the nodes, and each service from whose address no visitor comes. */
function matchInternalCallers(
  model: ComposeModel,
  served: ServedService[],
  { fronts, tunnels }: EntryPoints,
  config: SiteSettings,
): string[] {
  const withVisitors = [...fronts.keys(), ...tunnels].map((name) => findNetworkOwner(model, name));
  const internal = listUnserved(model, served).filter((name) => !withVisitors.includes(name));
  return [
    matchNodes(config, served.map(({ service }) => escape(service)).join("|")),
    ...internal.map((name) => matchContainers(model, name)),
  ];
}

/** Patterns for the proxies that pass on the true address of each visitor. */
function matchTrustedProxies(model: ComposeModel, { fronts }: EntryPoints): string[] {
  return [...fronts]
    .filter(([, gaps]) => !gaps.some(({ kind }) => kind === "address"))
    .map(([name]) => matchContainers(model, findNetworkOwner(model, name)));
}

/** The services that do not run as nodes. */
const listUnserved = ({ services }: ComposeModel, served: ServedService[]) =>
  Object.keys(services).filter((name) => !served.some((app) => app.service === name));

const isOnExternalNetwork = ({ networks, services }: ComposeModel, name: string) =>
  Object.keys(services[name].networks ?? {}).some((key) => networks![key].external);

/** The gaps of each proxy that visitors reach, directly or through another proxy. */
function followProxies(
  model: ComposeModel,
  entries: string[],
  proxies: string[],
  served: ServedService[],
  config: SiteSettings,
): Map<string, Gap[]> {
  const fronts = new Map<string, Gap[]>();
  const behindOthers = new Set<string>();
  const reached = new Set(entries);
  for (const name of reached) {
    const { obstacles, upstreams } = readProxyConfig(model, name);
    const formatGap = (what: string, place: string) => `the proxy ${name} ${what} (${place})`;
    const gaps: Gap[] = [];
    for (const upstream of upstreams) {
      const { place, service: target } = upstream;
      if (target !== undefined && proxies.includes(target)) {
        reached.add(target);
        behindOthers.add(target);
        continue;
      }
      const gap = checkUpstream(upstream, target, served, config);
      if (gap) gaps.push({ kind: gap.kind, text: formatGap(gap.what, place) + (gap.hint ?? "") });
    }
    gaps.push(
      ...obstacles.map(({ kind, place, what }) => ({ kind, text: formatGap(what, place) })),
    );
    const text = `the proxy ${name} has the connections of visitors; use the header X-Forwarded-Proto`;
    fronts.set(name, [...gaps, { kind: "tls", text }]);
  }
  for (const name of behindOthers) {
    const text = `the proxy ${name} sees only the address of the proxy in front of it`;
    fronts.get(name)!.push({ kind: "address", text });
  }
  return fronts;
}

/** @param target the service with the upstream's host name */
function checkUpstream(
  { host, isPlain, port }: Upstream,
  target: string | undefined,
  served: ServedService[],
  { httpPort }: SiteSettings,
): { kind: Gap["kind"]; what: string; hint?: string } | undefined {
  const app = served.find(({ service }) => service === target);
  if (HOST_NAMES.includes(host) && port === httpPort)
    return { kind: "address", what: "connects to httpPort with its own address" };
  if (target === undefined)
    return { kind: "bypass", what: `leads to ${host || "a variable"}, which is no service` };
  if (!app) {
    const hint = `; to let the balancer serve it: ${formatSet(`routes.${target}`, "PATH")}`;
    return { kind: "bypass", what: `leads to ${target}`, hint };
  }
  if (!app.needsRelay) return { kind: "bypass", what: `reaches ${target} without a relay` };
  if (port === "unknown") return { kind: "bypass", what: `leads to an unknown port of ${target}` };
  // The relay exposes the application's port.
  if (port !== "exposed" && port !== app.port)
    return { kind: "bypass", what: `leads to port ${port} of ${target} instead of ${app.port}` };
  return isPlain ? undefined : { kind: "bypass", what: `reaches ${target} by TLS or HTTP/2` };
}

/** The gaps of a proxy whose configuration is outside the project. */
const listExternalProxyGaps = (proxy: string): Gap[] =>
  (["address", "tls"] as const).map((kind) => ({
    kind,
    text: `${proxy} has the connections of visitors, and its configuration is not in the project`,
  }));

/** The gaps that labels and variables open for a proxy with service discovery, such as Traefik in another project. */
function listLabelGaps({ services }: ComposeModel, served: ServedService[]): Gap[] {
  const labelled = Object.entries(services).filter(([, service]) => isLabelled(service));
  return labelled.flatMap(([name, { environment, labels = {} }]): Gap[] => {
    const app = served.find(({ service }) => service === name);
    const texts = Object.entries(labels).map(([key, value]) => `${key}=${value}`);
    // Only Traefik can be told to use the relay instead of the nodes.
    const isTraefik = !("caddy" in labels) && environment?.VIRTUAL_HOST === undefined;
    const direct = new RegExp(`^traefik\\.(tcp\\.|.*\\.(scheme=(?!http$)|port=(?!${app?.port}$)))`);
    if (app?.needsRelay && isTraefik && !texts.some((text) => direct.test(text)))
      return listExternalProxyGaps(`the proxy that reads the labels of ${name}`);
    const text = `the labels or VIRTUAL_HOST of ${name} lead a proxy to its containers directly`;
    return [{ kind: "bypass", text }];
  });
}

/** The gaps from web ports that services publish directly. */
function listPortGaps(
  { services }: ComposeModel,
  served: ServedService[],
  fronts: string[],
  { publishAddress }: SiteSettings,
): Gap[] {
  const isLocal = ({ host_ip = "" }: Port) => isLoopback(host_ip);
  // If the site listens only on loopback addresses, its visitors come from this machine, through a proxy or SSH.
  const areVisitorsLocal =
    listAddresses(publishAddress).every(isLoopback) &&
    fronts.every((name) => (services[name].ports ?? []).every(isLocal));
  const candidates = Object.entries(services).filter(([name]) => !fronts.includes(name));
  return candidates.flatMap(([name, service]): Gap[] => {
    const app = served.find((candidate) => candidate.service === name);
    if (service.network_mode === "host" && isWebPort(service, findWebPort(service)))
      return [{ kind: "bypass", text: `${name} has the host's network; remove its network_mode` }];
    return (
      (app?.relayPorts ?? service.ports ?? [])
        .filter((port) => isTcp(port) && isWebPort(service, port.target))
        // On the application's port, the relay passes HTTP/1 to the balancer, and a local proxy sends nothing else.
        .filter((port) => !isLocal(port) || (areVisitorsLocal && port.target !== app?.port))
        .map((port) => {
          const canBeLocal = !areVisitorsLocal || port.target === app?.port;
          const hint = `remove the port from the compose file${canBeLocal ? ", or publish it on 127.0.0.1" : ""}`;
          return {
            kind: "bypass",
            text: `${name} publishes port ${port.published ?? port.target}; ${hint}`,
          };
        })
    );
  });
}

const isWebPort = (service: Service, target?: number) =>
  target !== undefined && isPublic({ ...service, ports: [{ target, published: String(target) }] });

/** The service whose network stack, and therefore address, a service uses. */
const findNetworkOwner = ({ services }: ComposeModel, name: string) =>
  /^service:(.*)/.exec(services[name].network_mode ?? "")?.[1] ?? name;

/** Escapes a name for a regular expression. Names contain only letters, digits, `_`, `-` and dots. */
const escape = (name: string) => name.replaceAll(".", "[.]");

/**
 * A regular expression for the DNS names of nodes. Docker's DNS appends a dot and the network to a container's name.
 *
 * @param services a regular expression for the names of the routed services
 */
export const matchNodes = (
  { namePrefix }: Pick<SiteSettings, "namePrefix">,
  services = "[\\w-]+",
) => `^${escape(namePrefix)}(s|spare|(${services})[.](spare)?)[0-9]+[.]`;

/** A regular expression for the DNS names of a service's containers, including those of `docker compose run`. */
function matchContainers({ name: project, networks, services }: ComposeModel, name: string) {
  const { container_name: containerName, networks: serviceNetworks = {} } = services[name];
  const numbered = `${escape(project)}[-_]${escape(name)}[-_]([0-9]+|run-[0-9a-f]{12})`;
  const containers = [numbered, ...(containerName ? [escape(containerName)] : [])];
  const suffixes = Object.keys(serviceNetworks).map((key) => escape(networks![key].name));
  return `^(${containers.join("|")})[.](${suffixes.join("|")})$`;
}

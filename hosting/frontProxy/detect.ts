/** Detects whether a proxy in a compose file does nothing but forward requests, so that the balancer can replace it. */
import { listServiceDependencies, omit, type ComposeModel } from "../compose/model";
import { baseOf, findPublished } from "../compose/webService";
import { readProxyConfig, type ProxyConfig } from "./config";
import { listInstructions } from "./dockerfile";
import type { ProxyLine } from "./files";

export interface DetectedProxy {
  /** The service to which the proxy forwards requests; undefined if it is unknown. */
  service?: string;
  /** What the proxy does besides forwarding, such as `nginx.conf:12 auth_basic`. */
  extras: string[];
}

/** The images that the balancer can replace, with the mounts and commands that change nothing but their configuration. */
const REPLACEABLE: { image: RegExp; harmlessOption: RegExp }[] = [
  {
    image: /(^|\/)nginx(-unprivileged)?$/,
    harmlessOption: /^(\/etc\/nginx(\/.*)?|nginx -g '?daemon off;'?)$/,
  },
  {
    image: /(^|\/)caddy$/,
    harmlessOption:
      /^(\/etc\/caddy(\/.*)?|\/data|\/config|caddy run|--config \/etc\/caddy\/Caddyfile|--adapter caddyfile)$/,
  },
  // The reader checks Traefik's flags.
  { image: /(^|\/)traefik$/, harmlessOption: /^(\/var\/run\/docker\.sock|traefik|--.*)$/ },
];

/** The instructions of a Dockerfile that change nothing in a proxy's image except its configuration. */
const HARMLESS_INSTRUCTION =
  /^((FROM|EXPOSE|LABEL|MAINTAINER|STOPSIGNAL|WORKDIR) |(RUN rm( -\w+)?|(COPY|ADD) \S+) \/etc\/(nginx|caddy)\S*$|CMD \["nginx", ?"-g", ?"daemon off;"\]$)/;

/**
 * The proxies in front of the web service that publish the balancer's port, each with what it does besides forwarding.
 *
 * @param replaced the proxy that `init` chose to replace; it stays replaced even if the balancer's port changes
 */
export function findFrontProxies(
  model: ComposeModel,
  web: string,
  httpPort: number,
  replaced = "",
): Record<string, string[]> {
  const proxies: Record<string, string[]> = {};
  for (const [name, service] of Object.entries(model.services)) {
    if (name === replaced) {
      proxies[name] = [];
    } else if (findPublished(service)?.published === String(httpPort)) {
      const proxy = readProxy(model, name);
      if (proxy?.service === web) proxies[name] = proxy.extras;
    }
  }
  return proxies;
}

/** The model without the proxies that only forward requests, because the balancer does their job. */
export function withoutReplacedProxies(
  model: ComposeModel,
  frontProxies: ReturnType<typeof findFrontProxies>,
): ComposeModel {
  const replaced = Object.keys(frontProxies).filter((name) => frontProxies[name].length === 0);
  return { ...model, services: omit(model.services, ...replaced) };
}

export interface Replaced {
  service: string;
  /** The port of its container to which visitors came. */
  port?: number;
  config: ProxyConfig;
}

export function findReplaced(
  model: ComposeModel,
  frontProxies: ReturnType<typeof findFrontProxies>,
): Replaced | undefined {
  const service = Object.keys(frontProxies).find((name) => frontProxies[name].length === 0);
  if (!service) return undefined;
  const port = findPublished(model.services[service])?.target;
  return { service, port, config: readProxyConfig(model, service) };
}

/** Returns undefined if the balancer never replaces a service with this image. */
export function readProxy(model: ComposeModel, name: string): DetectedProxy | undefined {
  const service = model.services[name];
  const base = baseOf(service);
  const harmlessOption = REPLACEABLE.find(({ image }) => image.test(base))?.harmlessOption;
  if (!harmlessOption) return undefined;

  const { obstacles, replacement, upstreams } = readProxyConfig(model, name);
  const [first] = upstreams;
  const instructions = listInstructions(service).map((step) => ({
    place: step.place,
    text: [step.name, ...step.flags, step.args].join(" "),
  }));
  const extras: ProxyLine[] = [
    ...instructions.filter(({ text }) => !HARMLESS_INSTRUCTION.test(text)),
    ...listComposeOptions(model, name).filter(({ text }) => !harmlessOption.test(text)),
    ...(replacement?.extras ?? []),
  ];
  for (const { isUnread, place } of obstacles) {
    if (isUnread) extras.push({ place, text: "unread" });
  }
  const isLikeFirst = ({ port, service: target }: typeof first) =>
    target !== undefined && port !== "unknown" && target === first.service && port === first.port;
  if (!replacement || !upstreams.every(isLikeFirst)) {
    extras.push(...upstreams.map(({ host, place }) => ({ place, text: `to:${host}` })));
  }
  // Only the first word is shown, because the rest can be secret.
  const shown = extras.map(({ place, text }) => `${place} ${/^[\w.@/:-]*/.exec(text)![0]}`);
  return { service: first?.service, extras: shown };
}

/** What the compose file itself says about the proxy. */
function listComposeOptions(model: ComposeModel, name: string): ProxyLine[] {
  const { [name]: service, ...others } = model.services;
  const { command, configs = [], entrypoint, networks = {}, volumes } = service;
  const mounts = [...(volumes ?? []), ...configs].map(({ target = "" }) => target);
  const address = new RegExp(`//${name}(?![\\w.-])`);
  const callers = Object.keys(others).filter(
    (key) =>
      listServiceDependencies(model, key).includes(name) ||
      address.test(JSON.stringify(others[key])),
  );
  const options = [...(command?.join(" ").split(/ (?=--)/) ?? []), ...mounts];
  if (entrypoint) options.push("entrypoint");
  for (const key of Object.keys(networks)) {
    // Other projects can use the proxy too.
    if (model.networks![key].external) options.push(`networks:${key}`);
  }
  for (const caller of callers) options.push(`used-by:${caller}`);
  return options.map((text) => ({ place: name, text }));
}

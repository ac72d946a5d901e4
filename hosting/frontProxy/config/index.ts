/** Reads the configuration of a proxy in a compose file. What cannot be read counts as a way past the balancer. */
import type { ComposeModel, Service } from "../../compose/model";
import { listNames } from "../../compose/nodeModel";
import { finalBaseOf } from "../../compose/webService";
import { listCommandLines, listInstructions } from "../dockerfile";
import { ProxyFiles, Unreadable } from "../files";
import { CADDY_FILES, readCaddy } from "./caddy";
import { linkDefaultSite } from "./debianSite";
import {
  OBSTACLES,
  parseUpstream,
  unreadableAt,
  type Finding,
  type Obstacle,
  type Reading,
  type Upstream,
} from "./directives";
import { listLabelled } from "./labels";
import { APACHE_FILES, HAPROXY_FILES, readApache, readHaproxy } from "./lines";
import { NGINX_FILES, readNginx } from "./nginx";
import { readTraefik } from "./traefik";

export interface ProxyConfig extends Pick<Reading, "replacement"> {
  /** `service` is the service of the compose file that has the host name. */
  upstreams: (Upstream & { service?: string })[];
  obstacles: Obstacle[];
  /** The other services that get requests over FastCGI, uwsgi or SCGI. */
  cgiServices: string[];
}

type Reader = (files: ProxyFiles, environment: Record<string, string | null>) => Reading;

const READERS: { paths: RegExp; read: Reader }[] = [
  { paths: NGINX_FILES, read: readNginx },
  { paths: CADDY_FILES, read: readCaddy },
  { paths: APACHE_FILES, read: readApache },
  { paths: HAPROXY_FILES, read: readHaproxy },
];

/** The folders in which proxies have their configuration, and their parents, but not those for pages, logs and caches. */
const CONFIGURATION_FOLDERS =
  /^\/(etc)?$|^(?!\/(usr\/share|var|srv)\/|.*\/(html|htdocs|logs)(\/|$)).*\/(nginx|angie|caddy|haproxy|apache2|httpd)(\/|$)/;
/** Traefik serves no pages, and its file provider can have any folder. */
const TRAEFIK_FOLDERS = /^(?!\/var\/(log|run)(\/|$))/;
/** The folders whose files the images of nginx, Apache and Caddy serve by default. */
const PAGES = /^\/usr\/(share\/nginx\/html|local\/apache2\/htdocs|share\/caddy)(\/|$)/;
/** Captures the configuration file, or the script, that a command line names. */
const CONFIGURATION_OPTION =
  /\s(?:-c|-f|--config(?:file)?)[\s=]+(\/\S*(?:file|\.(?:conf|cfg|json|ya?ml|toml|sh)))(?!\S)/i;
/** Proxies that generate their configuration from the labels and variables of containers. */
const DISCOVERY = /(nginx-proxy|caddy-docker-proxy)$/;

export function readProxyConfig(model: ComposeModel, name: string): ProxyConfig {
  const { cgiHosts = [], findings, replacement } = readOrRefuse(model, name);
  const upstreams: ProxyConfig["upstreams"] = [];
  const obstacles: Obstacle[] = [];
  for (const finding of findings) {
    if ("kind" in finding) obstacles.push(finding);
    else upstreams.push({ ...finding, service: findService(model, finding.host) });
  }
  // Every proxy forwards requests or serves pages, so the rest of its configuration must be somewhere else.
  if (upstreams.length === 0 && !obstacles.some((found) => found.servesPages || found.isUnread)) {
    obstacles.push(unreadableAt(name, "the project's files name no upstream"));
  }
  // An unread part could pass on the X-Forwarded-For of a visitor.
  if (obstacles.some(({ isUnread }) => isUnread)) {
    obstacles.push({ place: name, ...OBSTACLES.address });
  }
  const cgiServices = cgiHosts.flatMap((host) =>
    host === "unix" ? listSocketPeers(model, name) : (findService(model, host) ?? []),
  );
  return {
    upstreams,
    obstacles,
    replacement,
    cgiServices: [...new Set(cgiServices)].filter((service) => service !== name),
  };
}

/** The services that can have a Unix socket in common with a proxy: they are built, and share a mount with it. */
function listSocketPeers({ services }: ComposeModel, proxy: string): string[] {
  const sourcesOf = (name: string) =>
    (services[name].volumes ?? []).flatMap(({ source }) => source ?? []);
  return Object.keys(services).filter(
    (name) =>
      services[name].build && sourcesOf(name).some((source) => sourcesOf(proxy).includes(source)),
  );
}

function readOrRefuse(model: ComposeModel, name: string): Reading {
  try {
    return read(model, name);
  } catch (error) {
    if (!(error instanceof Unreadable)) throw error;
    return { findings: [unreadableAt(error.place, error.message)] };
  }
}

function read(model: ComposeModel, name: string): Reading {
  const service = model.services[name];
  const image = finalBaseOf(service);
  if (DISCOVERY.test(image)) {
    const what = "generates its configuration, so it can lead visitors past the balancer";
    const generates: Finding = { kind: "bypass", place: name, what };
    const address = { place: name, ...OBSTACLES.address };
    return { findings: [...listLabelled(model, name), generates, address] };
  }
  const command = listCommandLines(service).join(" ");
  const [, target] = /\breverse-proxy\s.*--to[\s=]+(\S+)/.exec(command) ?? [];
  if (target) {
    const names = /--from[\s=]+(?:\w+:\/\/)?([\w.-]+)/.exec(command)?.slice(1) ?? [];
    return { findings: [parseUpstream(name, target, { names, path: "" })] };
  }

  const isTraefik = image.endsWith("traefik");
  const files = new ProxyFiles(model, name, isTraefik ? TRAEFIK_FOLDERS : CONFIGURATION_FOLDERS);
  linkDefaultSite(service, files);
  const reader = isTraefik
    ? undefined
    : READERS.find(({ paths }) => files.list(paths).length > 0)?.read;
  const reading = isTraefik
    ? readTraefik(files, model, name)
    : (reader?.(files, service.environment ?? {}) ?? { findings: [] });

  const [, named] = CONFIGURATION_OPTION.exec(command) ?? [];
  // The image's nginx.conf only includes the files in conf.d.
  if (named && named !== "/etc/nginx/nginx.conf" && !files.hasRead(named)) {
    throw new Unreadable(name, `its command names ${named}, which was not read`);
  }
  const keepsDefaultSite = reader === readNginx && hasDefaultSite(service, files);
  if (keepsDefaultSite) {
    reading.replacement!.extras.push({ place: `${name} image:`, text: "default.conf" });
  }
  if ((keepsDefaultSite || !reader) && files.targets.some((path) => PAGES.test(path))) {
    reading.findings.push({ place: "default.conf of its image", ...OBSTACLES.files });
  }
  return reading;
}

/** Whether nginx's image serves its folder of pages, because nothing replaces its default.conf. */
function hasDefaultSite(service: Service, files: ProxyFiles): boolean {
  const [main] = files.list(/^\/etc\/nginx\/nginx\.conf/);
  if (main && !files.read(main).text.includes("conf.d")) return false;
  const commands = listInstructions(service).flatMap(({ args }) => args.split(/\r?\n/));
  const replaced = /^\/etc\/nginx(\/conf\.d)?\/?$|conf\.d\/\*$|\/default\.conf(\.template)?$/;
  return ![...files.targets, ...commands, ...files.list(NGINX_FILES)].some((text) =>
    replaced.test(text),
  );
}

function findService(model: ComposeModel, host: string): string | undefined {
  return Object.keys(model.services).find((name) => {
    const networks = Object.values(model.services[name].networks ?? {});
    const aliases = networks.flatMap((network) => network?.aliases ?? []);
    return [...listNames(model, name), ...aliases].includes(host);
  });
}

/** Detects whether a proxy in a compose file does nothing but forward requests, so that the balancer can replace it. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { decodeText } from "../../lib/text/decodeText";
import {
  listServiceDependencies,
  omit,
  type Build,
  type ComposeModel,
  type Service,
} from "../compose/model";
import { listNames } from "../compose/nodeModel";
import { isStray } from "../../lib/engine/strayFiles";
import {
  ADDRESS,
  CONFIGURATION,
  GROUP,
  HARMLESS,
  INSTRUCTION,
  NGINX_FILES,
  PATH,
  RULES,
} from "./rules";
import {
  baseOf,
  findPublished,
  findWebPort,
  isFrontProxy,
  isLabelled,
} from "../compose/webService";

export interface DetectedProxy {
  /** The service to which the proxy forwards requests; undefined if it is unknown. */
  service?: string;
  /** What the proxy does besides forwarding, such as `nginx.conf:12 auth_basic`. */
  extras: string[];
}

/** A statement, an instruction, a flag, a label or a mounted path. */
export interface ProxyLine {
  place: string;
  text: string;
}

/** A file of the proxy's container. */
export interface ProxyFile extends ProxyLine {
  path: string;
}

/**
 * The proxies in front of the web service that publish the balancer's port, each with what it does besides forwarding.
 *
 * @param replaced the proxy that `init` chose to replace; it stays replaced even if the balancer's port changes
 */
export const findFrontProxies = (
  model: ComposeModel,
  web: string,
  httpPort: number,
  replaced = "",
) =>
  Object.fromEntries(
    Object.entries(model.services).flatMap(([name, service]): [string, string[]][] => {
      if (name === replaced) return [[name, []]];
      const hasHttpPort = findPublished(service)?.published === String(httpPort);
      const proxy = hasHttpPort ? readProxy(model, name) : undefined;
      return proxy?.service === web ? [[name, proxy.extras]] : [];
    }),
  );

/** The model without the proxies that only forward requests, because the balancer does their job. */
export function withoutReplacedProxies(
  model: ComposeModel,
  frontProxies: ReturnType<typeof findFrontProxies>,
): ComposeModel {
  const replaced = Object.keys(frontProxies).filter((name) => frontProxies[name].length === 0);
  return { ...model, services: omit(model.services, ...replaced) };
}

/** Returns undefined if the service is not a known proxy. */
export function readProxy(model: ComposeModel, name: string): DetectedProxy | undefined {
  const service = model.services[name];
  const steps = listSteps(service);
  const image = baseOf(service);
  const rules = RULES.find((rule) => rule.image.test(image));
  if (!rules) return undefined;

  const match = ({ text }: ProxyLine) =>
    rules.known.map((pattern) => pattern.exec(text)).find(Boolean);
  const isRead = ({ path }: ProxyFile) => rules.files.test(path);
  const files = listFiles(model, name).filter(isRead);
  const hasPage = image.includes("nginx") && showsImagePage(model, name);
  const lines = [
    ...listComposeOptions(model, name),
    ...(image.endsWith("traefik") ? listLabels(model, name) : []),
    ...(hasPage ? [{ place: `${name} image:`, text: "default.conf" }] : []),
    ...files.flatMap((file) => splitStatements(file, (line) => !!match(line))),
  ];
  const upstreams = lines.flatMap((line) => {
    const { host, port = "80" } = match(line)?.groups ?? {};
    const isGroup = lines.some(({ text }) => text === `upstream ${host} {`);
    return host && !isGroup ? [{ ...line, to: `${host}:${port}` }] : [];
  });
  const [host] = upstreams[0]?.to.split(":") ?? [];
  const target = Object.keys(model.services).find((key) => listNames(model, key).includes(host));
  const forwardsAllToOne =
    target && upstreams.every(({ to }) => to === upstreams[0].to) && passesAll(lines);
  const extras = [
    ...steps.filter(({ text }) => !INSTRUCTION.test(text)),
    ...listCopied(service)
      .filter((file) => !isRead(file) && !HARMLESS.test(file.path))
      .map(({ place }) => ({ place, text: "unread" })),
    ...lines.filter((line) => !match(line)),
    ...(forwardsAllToOne ? [] : upstreams),
  ];
  // Only the first word is shown, because the rest can be secret.
  const shown = extras.map(({ place, text }) => `${place} ${/^[\w.@/:-]*/.exec(text)![0]}`);
  return { service: target, extras: shown };
}

/**
 * The services behind a proxy, according to its configuration or to their labels, each with its path prefix. The
 * shortest prefix comes first.
 */
export function listTargets(model: ComposeModel, name: string) {
  const { [name]: proxy, ...others } = model.services;
  if (!isFrontProxy(proxy)) return [];
  const lines = [...listFiles(model, name), ...listLabels(model, name)];
  let text = lines.map((line) => line.text.replace(COMMENT, "$1")).join("\n");
  // Replace the names of nginx's `upstream` groups with their first server.
  for (const [block, group, server] of text.matchAll(GROUP))
    text = text.replace(block, "").replaceAll(`//${group}`, `//${server}`);
  const targets = [...text.matchAll(ADDRESS)].flatMap(({ 1: host, 2: port = 80, index }) => {
    const service = Object.keys(others).find((key) => listNames(model, key).includes(host));
    const path = PATH.exec(text.slice(0, index))?.slice(1).find(Boolean) ?? "";
    return service ? [{ service, port: Number(port), path: path.replace(/\/$/, "") }] : [];
  });
  return targets.sort((a, b) => a.path.length - b.path.length);
}

/** Whether nginx forwards all paths of every `server` block. */
function passesAll(lines: ProxyLine[]): boolean {
  const count = (start: RegExp) => lines.filter(({ text }) => start.test(text)).length;
  return (
    count(/^server \{/) === count(/^location \/ \{/) &&
    count(/^location \//) === count(/^proxy_pass /)
  );
}

/** What the compose file itself says about the proxy. */
function listComposeOptions(model: ComposeModel, name: string): ProxyLine[] {
  const { [name]: service, ...others } = model.services;
  const { command, configs = [], entrypoint, environment = {}, networks = {}, volumes } = service;
  const mounts = [...(volumes ?? []), ...configs].map(({ target = "" }) => target);
  const address = new RegExp(`//${name}(?![\\w.-])`);
  const callers = Object.keys(others).filter(
    (key) =>
      listServiceDependencies(model, key).includes(name) ||
      address.test(JSON.stringify(others[key])),
  );
  return [
    ...(command?.join(" ").split(/ (?=--)/) ?? []),
    ...mounts,
    ...(entrypoint ? ["entrypoint"] : []),
    ...Object.keys(environment).filter((key) => key.startsWith("TRAEFIK_")),
    // Other projects can use the proxy too.
    ...Object.keys(networks).flatMap((key) =>
      model.networks![key].external ? `networks:${key}` : [],
    ),
    ...callers.map((key) => `used-by:${key}`),
  ].map((text) => ({ place: name, text }));
}

/** Traefik's labels on all services, and a line `labels to SERVICE:PORT` for each service that asks to be proxied. */
export const listLabels = ({ services }: ComposeModel, name: string): ProxyLine[] =>
  Object.entries(services).flatMap(([key, service]) => {
    const labels = Object.entries(service.labels ?? {}).map(
      ([label, value]) => `${label}=${value}`,
    );
    const port =
      /\.server\.port=(\d+)$/im.exec(labels.join("\n"))?.[1] ?? findWebPort(service) ?? 80;
    return [
      ...labels.filter((label) => label.startsWith("traefik.")),
      ...(key !== name && isLabelled(service) ? [`labels to ${key}:${port}`] : []),
    ].map((text) => ({ place: key, text }));
  });

const listSteps = ({ build }: Service) => (build ? readDockerfile(build) : []);

/** The files that the Dockerfile of a proxy copies. */
const listCopied = (service: Service): ProxyFile[] =>
  listSteps(service).flatMap(({ text }) => {
    const [, source, target] = /^(?:COPY|ADD) (?:--\S+ )*(\S+) (\/\S+)$/i.exec(text) ?? [];
    const isFile = /(\.conf|\.template|file)$/.test(target);
    return target
      ? readFiles(
          join(service.build!.context, source),
          isFile ? target : join(target, basename(source)),
        )
      : [];
  });

export function listFiles(model: ComposeModel, name: string): ProxyFile[] {
  const { configs = [], volumes = [] } = model.services[name];
  return [
    ...listCopied(model.services[name]),
    ...volumes.flatMap(({ source = "", target }) => readFiles(source, target)),
    ...configs.flatMap(({ source, target: path = "" }) => {
      const { content, file = "" } = model.configs![source];
      return content === undefined ? readFiles(file, path) : { path, place: source, text: content };
    }),
  ];
}

/** Whether nginx's image shows its welcome page, because nothing replaces its default.conf. */
export function showsImagePage(model: ComposeModel, name: string): boolean {
  const steps = listSteps(model.services[name]);
  const files = listFiles(model, name).filter(({ path }) => NGINX_FILES.test(path));
  const mounted = model.services[name].volumes?.map(({ target }) => target) ?? [];
  const paths = [...mounted, ...steps.map(({ text }) => text), ...files.map(({ path }) => path)];
  const main = files.find(({ path }) => path.startsWith("/etc/nginx/nginx.conf"));
  const replaced = /^\/etc\/nginx(\/conf\.d)?\/?$|conf\.d\/\*$|\/default\.conf(\.template)?$/;
  return main?.text.includes("conf.d") !== false && !paths.some((path) => replaced.test(path));
}

/** Placeholder for the text of a file that cannot be read. */
export const UNREADABLE = "unreadable";

/** The files of a mounted file or folder. */
function readFiles(source: string, path: string): ProxyFile[] {
  const place = relative("", source);
  if (!CONFIGURATION.test(path)) return [];
  try {
    if (statSync(source).isFile()) return [{ path, place, text: decodeText(readFileSync(source)) }];
    const names = readdirSync(source).filter((name) => !isStray(name));
    return names.flatMap((name) => readFiles(join(source, name), join(path, name)));
  } catch {
    return [{ path, place, text: UNREADABLE }];
  }
}

const QUOTED = `"(?:\\\\.|[^"\\\\])*"|'(?:\\\\.|[^'\\\\])*'`;
const COMMENT = new RegExp(`(${QUOTED})|(?<![^\\s;{}])#.*`, "g");
const STATEMENT = new RegExp(`((?:${QUOTED}|\\{[\\w.$]+\\}|[^;{}"'])*)([;{}]|["'][^]*)`, "g");

/** Splits a configuration into statements. Only the first line of an unknown block is kept: the rest can be secret. */
function splitStatements(
  { path, place, text }: ProxyFile,
  isKnown: (line: ProxyLine) => boolean,
): ProxyLine[] {
  const plain = `${text.replace(COMMENT, "$1")};`;
  // Caddy's statements end with their line.
  const terminated = path.endsWith("file") ? plain.replace(/(?<=[^\s{}])[ \t\r]*$/gm, ";") : plain;
  let depth = 0;
  return [...terminated.matchAll(STATEMENT)].flatMap(({ 0: matched, 1: words, 2: end, index }) => {
    const start = index + matched.search(/\S/);
    const statement = `${words.trim().replace(/\s+/g, " ")}${end === "{" ? " {" : end.replace("}", "")}`;
    const line = { place: `${place}:${countLines(terminated, start)}`, text: statement.trim() };
    const isInside = depth > 0;
    if (isInside || (end === "{" && !isKnown(line))) {
      if (end === "{") depth++;
      if (end === "}") depth--;
    }
    return isInside || /^;?$/.test(line.text) ? [] : [line];
  });
}

const countLines = (text: string, end: number) => text.slice(0, end).split("\n").length;

/** The instructions of a Dockerfile. */
function readDockerfile({
  context,
  dockerfile = "Dockerfile",
  dockerfile_inline,
}: Build): ProxyLine[] {
  const [file] = readFiles(resolve(context, dockerfile), "/etc/nginx/");
  const text = dockerfile_inline ?? file.text;
  return [...text.matchAll(/^[ \t]*([a-z]+[ \t]+(?:\\\r?\n|.)*)/gim)].map((match) => ({
    place: `${file.place}:${countLines(text, match.index)}`,
    text: match[1].trim(),
  }));
}

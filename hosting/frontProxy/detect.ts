/** Finds out whether a proxy of a compose file does nothing but pass requests on, as the balancer does. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { decodeText } from "../../lib/text/decodeText";
import { listNeeded, omit, type Build, type ComposeModel, type Service } from "../compose/model";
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
import { baseOf, findPublished, findWebPort, isFront, isLabelled } from "../compose/webService";

export interface Proxy {
  /** The service to which it passes requests; undefined if it is unknown. */
  service?: string;
  /** What else it does, such as `nginx.conf:12 auth_basic`. */
  more: string[];
}

/** A statement, an instruction, a flag, a label or a mounted path. */
export interface Line {
  place: string;
  text: string;
}

/** A file of the proxy's container. */
export interface File extends Line {
  path: string;
}

/**
 * The proxies in front of the web service that publish the balancer's port, and what each does beside passing on.
 *
 * @param replaced the one whose place the balancer has taken since `init`, also with another port
 */
export const findRivals = (model: ComposeModel, web: string, httpPort: number, replaced = "") =>
  Object.fromEntries(
    Object.entries(model.services).flatMap(([name, service]): [string, string[]][] => {
      if (name === replaced) return [[name, []]];
      const isRival = findPublished(service)?.published === String(httpPort);
      const proxy = isRival ? readProxy(model, name) : undefined;
      return proxy?.service === web ? [[name, proxy.more]] : [];
    }),
  );

/** The model without the proxies that only pass requests on. They do not run, because the balancer does the same. */
export function withoutReplaced(
  model: ComposeModel,
  rivals: ReturnType<typeof findRivals>,
): ComposeModel {
  const replaced = Object.keys(rivals).filter((name) => rivals[name].length === 0);
  return { ...model, services: omit(model.services, ...replaced) };
}

/** Returns undefined if the service is no proxy. */
export function readProxy(model: ComposeModel, name: string): Proxy | undefined {
  const service = model.services[name];
  const steps = listSteps(service);
  const image = baseOf(service);
  const rules = RULES.find((rule) => rule.image.test(image));
  if (!rules) return undefined;

  const match = ({ text }: Line) => rules.known.map((it) => it.exec(text)).find((it) => it);
  const isRead = ({ path }: File) => rules.files.test(path);
  const files = listFiles(model, name).filter(isRead);
  const hasPage = image.includes("nginx") && showsImagePage(model, name);
  const lines = [
    ...listTraits(model, name),
    ...(image.endsWith("traefik") ? listLabels(model, name) : []),
    ...(hasPage ? [{ place: `${name} image:`, text: "default.conf" }] : []),
    ...files.flatMap((file) => split(file, (line) => !!match(line))),
  ];
  const ways = lines.flatMap((line) => {
    const { host, port = "80" } = match(line)?.groups ?? {};
    const isGroup = lines.some(({ text }) => text === `upstream ${host} {`);
    return host && !isGroup ? [{ ...line, to: `${host}:${port}` }] : [];
  });
  const [host] = ways[0]?.to.split(":") ?? [];
  const to = Object.keys(model.services).find((key) => listNames(model, key).includes(host));
  const isOne = to && ways.every((way) => way.to === ways[0].to) && passesAll(lines);
  const more = [
    ...steps.filter(({ text }) => !INSTRUCTION.test(text)),
    ...listCopied(service)
      .filter((file) => !isRead(file) && !HARMLESS.test(file.path))
      .map(({ place }) => ({ place, text: "unread" })),
    ...lines.filter((line) => !match(line)),
    ...(isOne ? [] : ways),
  ];
  // The words after the first one can be secret.
  const shown = more.map(({ place, text }) => `${place} ${/^[\w.@/:-]*/.exec(text)![0]}`);
  return { service: to, more: shown };
}

/**
 * The services that the configuration of a proxy or their own labels name, each with the beginning of its paths. First comes
 * what answers `/`.
 */
export function listTargets(model: ComposeModel, name: string) {
  const { [name]: proxy, ...others } = model.services;
  if (!isFront(proxy)) return [];
  const lines = [...listFiles(model, name), ...listLabels(model, name)];
  let text = lines.map((line) => line.text.replace(COMMENT, "$1")).join("\n");
  // nginx can give servers a common name.
  for (const [all, group, server] of text.matchAll(GROUP))
    text = text.replace(all, "").replaceAll(`//${group}`, `//${server}`);
  const found = [...text.matchAll(ADDRESS)].flatMap(({ 1: host, 2: port = 80, index }) => {
    const service = Object.keys(others).find((key) => listNames(model, key).includes(host));
    const path = PATH.exec(text.slice(0, index))?.slice(1).find(Boolean) ?? "";
    return service ? [{ service, port: Number(port), path: path.replace(/\/$/, "") }] : [];
  });
  return found.sort((a, b) => a.path.length - b.path.length);
}

/** Whether nginx passes on all paths of each site. */
function passesAll(lines: Line[]): boolean {
  const count = (start: RegExp) => lines.filter(({ text }) => start.test(text)).length;
  return (
    count(/^server \{/) === count(/^location \/ \{/) &&
    count(/^location \//) === count(/^proxy_pass /)
  );
}

/** What the compose file itself says about the proxy. */
function listTraits(model: ComposeModel, name: string): Line[] {
  const { [name]: service, ...others } = model.services;
  const { command, configs = [], entrypoint, environment = {}, networks = {}, volumes } = service;
  const mounts = [...(volumes ?? []), ...configs].map(({ target = "" }) => target);
  const address = new RegExp(`//${name}(?![\\w.-])`);
  const callers = Object.keys(others).filter(
    (key) => listNeeded(model, key).includes(name) || address.test(JSON.stringify(others[key])),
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

/** What the labels tell Traefik. */
export const listLabels = ({ services }: ComposeModel, name: string): Line[] =>
  Object.entries(services).flatMap(([key, service]) => {
    const labels = Object.entries(service.labels ?? {}).map(([it, value]) => `${it}=${value}`);
    const port =
      /\.server\.port=(\d+)$/im.exec(labels.join("\n"))?.[1] ?? findWebPort(service) ?? 80;
    return [
      ...labels.filter((label) => label.startsWith("traefik.")),
      ...(key !== name && isLabelled(service) ? [`labels to ${key}:${port}`] : []),
    ].map((text) => ({ place: key, text }));
  });

const listSteps = ({ build }: Service) => (build ? readDockerfile(build) : []);

/** The files that the Dockerfile of a proxy copies. */
const listCopied = (service: Service): File[] =>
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

export function listFiles(model: ComposeModel, name: string): File[] {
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

/** Whether the image of nginx shows a page of its own, because nothing replaces its default.conf. */
export function showsImagePage(model: ComposeModel, name: string): boolean {
  const steps = listSteps(model.services[name]);
  const files = listFiles(model, name).filter(({ path }) => NGINX_FILES.test(path));
  const mounted = model.services[name].volumes?.map(({ target }) => target) ?? [];
  const paths = [...mounted, ...steps.map(({ text }) => text), ...files.map(({ path }) => path)];
  const main = files.find(({ path }) => path.startsWith("/etc/nginx/nginx.conf"));
  const replaced = /^\/etc\/nginx(\/conf\.d)?\/?$|conf\.d\/\*$|\/default\.conf(\.template)?$/;
  return main?.text.includes("conf.d") !== false && !paths.some((path) => replaced.test(path));
}

/** The text of a file that cannot be read. */
export const UNREADABLE = "unreadable";

/** The files of a mounted file or folder. */
function readFiles(source: string, path: string): File[] {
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

/** Splits a configuration into statements. Of an unknown block, only the first line counts: the others can be secret. */
function split({ path, place, text }: File, isKnown: (line: Line) => boolean): Line[] {
  const plain = `${text.replace(COMMENT, "$1")};`;
  // Caddy's statements end with their line.
  const ended = path.endsWith("file") ? plain.replace(/(?<=[^\s{}])[ \t\r]*$/gm, ";") : plain;
  let depth = 0;
  return [...ended.matchAll(STATEMENT)].flatMap(({ 0: all, 1: words, 2: end, index }) => {
    const start = index + all.search(/\S/);
    const statement = `${words.trim().replace(/\s+/g, " ")}${end === "{" ? " {" : end.replace("}", "")}`;
    const line = { place: `${place}:${countLines(ended, start)}`, text: statement.trim() };
    const isInside = depth > 0;
    if (isInside || (end === "{" && !isKnown(line))) depth += { "{": 1, "}": -1 }[end] ?? 0;
    return isInside || /^;?$/.test(line.text) ? [] : [line];
  });
}

const countLines = (text: string, end: number) => text.slice(0, end).split("\n").length;

/** The instructions of a Dockerfile. */
function readDockerfile({ context, dockerfile = "Dockerfile", dockerfile_inline }: Build): Line[] {
  const [file] = readFiles(resolve(context, dockerfile), "/etc/nginx/");
  const text = dockerfile_inline ?? file.text;
  return [...text.matchAll(/^[ \t]*([a-z]+[ \t]+(?:\\\r?\n|.)*)/gim)].map((found) => ({
    place: `${file.place}:${countLines(text, found.index)}`,
    text: found[1].trim(),
  }));
}

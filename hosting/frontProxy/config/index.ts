/** Reads the configuration of a proxy that stays in front of the nodes. Anything unrecognized counts as a bypass. */
import type { ComposeModel } from "../../compose/model";
import { listFiles, listLabels, showsImagePage, UNREADABLE, type ProxyFile } from "../detect";
import { baseOf } from "../../compose/webService";
import { CADDY_FILES, readCaddy } from "./caddy";
import { OBSTACLES, parseUpstream, type Finding } from "./directives";
import {
  APACHE_FILES,
  HAPROXY_FILES,
  readApache,
  readHaproxy,
  readTraefik,
  splitLines,
  TRAEFIK_FILES,
} from "./lines";
import { NGINX_CONFIGURATION, readNginx } from "./nginx";

type Reader = (files: ProxyFile[], environment: Record<string, string | null>) => Finding[];

const READERS: [files: RegExp, read: Reader][] = [
  [NGINX_CONFIGURATION, readNginx],
  [CADDY_FILES, readCaddy],
  [APACHE_FILES, readApache],
  [HAPROXY_FILES, readHaproxy],
];

const unreadableAt = (place: string): Finding => ({
  kind: "bypass",
  place,
  what: "has a configuration that cannot be read from the project's files, so it can lead visitors past the balancer",
});

export function readFrontProxyConfig(model: ComposeModel, name: string): Finding[] {
  const service = model.services[name];
  const { command, environment = {}, volumes = [] } = service;
  const allFiles = listFiles(model, name);
  const filterFiles = (pattern: RegExp) => allFiles.filter(({ path }) => pattern.test(path));
  const listUnreadable = (files: ProxyFile[]) =>
    files.filter(({ text }) => text === UNREADABLE).map(({ place }) => unreadableAt(place));

  if (baseOf(service).endsWith("traefik")) {
    const variables = Object.entries(environment).map(([key, value]) => `${key}=${value}`);
    const options = [...(command ?? []), ...variables].map((text) => ({ place: name, text }));
    const files = filterFiles(TRAEFIK_FILES);
    const lines = [...options, ...splitLines(files), ...listLabels(model, name)];
    const hasFileProvider = lines.some(({ text }) => /providers[._]file|^file:/i.test(text));
    const missing = hasFileProvider && files.length === 0 ? [unreadableAt(name)] : [];
    return [...listUnreadable(files), ...missing, ...readTraefik(lines, name)];
  }

  const [, target] = /\breverse-proxy\s.*--to[\s=](\S+)/.exec(command?.join(" ") ?? "") ?? [];
  if (target) return [parseUpstream(name, target)];

  const [pattern, read] =
    READERS.find(([filePattern]) => filterFiles(filePattern).length > 0) ?? [];
  if (!pattern || !read) return [unreadableAt(name), { place: name, ...OBSTACLES.address }];
  const hasPages = volumes.some(({ target }) => target.startsWith("/usr/share/nginx/html"));
  const showsPages = read === readNginx && hasPages && showsImagePage(model, name);
  return [
    ...listUnreadable(filterFiles(pattern)),
    ...(showsPages ? [{ place: "default.conf of its image", ...OBSTACLES.files }] : []),
    ...read(filterFiles(pattern), environment),
  ];
}

/** Reads where Apache, HAProxy and Traefik send visitors. For these proxies, matching single lines is enough. */
import type { ProxyFile, ProxyLine } from "../detect";
import {
  OBSTACLES,
  EXEMPT_PATH,
  parseUpstream,
  unknownDirective,
  type Finding,
} from "./directives";

type ObstacleKind = keyof typeof OBSTACLES | "unknown";

interface Grammar {
  /** Matches a line with an upstream, and captures the address in the first group. */
  upstream: RegExp;
  /** Lines that are an obstacle. */
  present: [RegExp, ObstacleKind][];
  /** Lines whose absence is an obstacle. */
  absent: [RegExp, ObstacleKind][];
}

export const APACHE_FILES = /\/(apache2|httpd)\/.*\.conf$/;
export const HAPROXY_FILES = /\/haproxy\/.*\.cfg$/;
export const TRAEFIK_FILES = /\.(ya?ml|toml)$/;

const APACHE: Grammar = {
  upstream:
    /^(?:ProxyPass(?:Match)?|BalancerMember|RewriteRule(?=.*\[[^\]]*\bP\b))\s(?:.*\s)?"?((?!balancer)\w+:\/\/[^\s"]+)/i,
  present: [
    [/^ProxyPass(Match)?\s.*!$/i, "files"],
    [
      /^(SetHandler\s+"?proxy|Include(Optional)?\s+"?\/(?!etc\/|usr\/local\/apache2\/))/i,
      "unknown",
    ],
    [/^AuthType\s+basic/i, "password"],
    [/^CacheEnable\s/i, "cache"],
    [/^ProxyErrorOverride\s+on/i, "page"],
    [/^ProxyAddHeaders\s+off/i, "address"],
    [/^ProxyPass\s+"?(\/[^\s"]*)"?\s+"?\w+:\/\/[^/\s"]+(?!\1("|\s|$))\//i, "path"],
    [/^(ProxyPassMatch\s|RewriteRule\s(?!.*\[[^\]]*\bR\b))/i, "path"],
  ],
  absent: [[/^ProxyPreserveHost\s+on/i, "host"]],
};

const HAPROXY: Grammar = {
  upstream: /^server(?:-template\s+\S+)?\s+\S+\s+(\S+)/,
  present: [
    [/^(mode\s+tcp|(default-)?server\s.*\s(proto|ssl)\b|use-fcgi-app)/, "unknown"],
    [/^http-request\s+(return(?!.*status [345])|use-service\s+lua)/, "response"],
    [/^http-request\s+auth\b/, "password"],
    [/^option\s+httpchk/, "checkOfPage"],
    [/^option\s+httpchk/, "checkOfLogin"],
    [/^http-request\s+cache-use/, "cache"],
    [/^option\s+forwardfor\s+\S/, "address"],
    [/^http-request\s+(set|replace)-header\s+host\s/i, "host"],
    [/^http-request\s+(set|replace)-(path|uri)/, "path"],
  ],
  absent: [
    [/^mode\s+http/, "unknown"],
    [/^option\s+forwardfor$/, "address"],
  ],
};

const TRAEFIK: Grammar = {
  upstream: /(?:^labels to |\burl["']?\s*[:=]\s*["']?)([^\s"']+)/,
  present: [
    [/^(traefik\.|\[)?tcp[.:\]]|\bscheme=(?!http$)|\bplugins?[.:\]]/i, "unknown"],
    [/^errors:|\.errors[.\]]/i, "page"],
    [/\bbasicauth\b/i, "password"],
    [/loadbalancer\.healthcheck|^healthCheck:/i, "checkOfPage"],
    [/loadbalancer\.healthcheck|^healthCheck:/i, "checkOfLogin"],
    [/passhostheader\W+false/i, "host"],
    [/(strip|add)prefix|replacepath/i, "path"],
  ],
  absent: [],
};

export const splitLines = (files: ProxyFile[]): ProxyLine[] =>
  files.flatMap(({ place, text }) =>
    text.split("\n").map((line, i) => ({
      place: `${place}:${i + 1}`,
      text: line.replace(/(^|\s)#.*/, "").trim(),
    })),
  );

/** @param configName reported as the location of a missing line */
function readLines(lines: ProxyLine[], grammar: Grammar, configName: string): Finding[] {
  const toObstacle = (kind: ObstacleKind, { place, text }: ProxyLine) =>
    kind === "unknown" ? unknownDirective(place, text) : { place, ...OBSTACLES[kind] };
  const isAllowed = (kind: ObstacleKind, text: string) =>
    (kind === "files" || kind === "response") &&
    text.split(/\s+/).some((word) => EXEMPT_PATH.test(word));
  return [
    ...lines.flatMap(({ place, text }) => {
      const [, address] = grammar.upstream.exec(text) ?? [];
      return address ? parseUpstream(place, address) : [];
    }),
    ...grammar.present.flatMap(([pattern, kind]) =>
      lines
        .filter(({ text }) => pattern.test(text) && !isAllowed(kind, text))
        .map((line) => toObstacle(kind, line)),
    ),
    ...grammar.absent
      .filter(([pattern]) => !lines.some(({ text }) => pattern.test(text)))
      .map(([, kind]) => toObstacle(kind, { place: configName, text: "mode" })),
  ];
}

export function readApache(files: ProxyFile[]): Finding[] {
  const lines = splitLines(files);
  const passesAll = (part: ProxyLine[]) =>
    part.some(({ text }) => /^(ProxyPass|Redirect(\s+\w+)?)\s+"?\/"?\s+"?\w+:\/\//i.test(text));
  const hosts = lines.flatMap(({ text }, start) => {
    if (!/^<VirtualHost/i.test(text)) return [];
    const end = lines.findIndex((line, i) => i > start && /^<\/VirtualHost/i.test(line.text));
    return [lines.slice(start, end)];
  });
  // Each virtual host inherits the top-level directives.
  const outside = lines.filter((line) => !hosts.some((host) => host.includes(line)));
  const parts = hosts.length > 0 ? hosts : [outside];
  const serving = passesAll(outside) ? [] : parts.filter((part) => !passesAll(part));
  return [
    ...serving.map(([{ place }]) => ({ place, ...OBSTACLES.files })),
    ...readLines(lines, APACHE, files[0].place),
  ];
}

export const readHaproxy = (files: ProxyFile[]): Finding[] =>
  readLines(splitLines(files), HAPROXY, files[0].place);

/** @param lines Traefik's flags, variables and files, and the labels of all services */
export function readTraefik(lines: ProxyLine[], name: string): Finding[] {
  const has = (pattern: RegExp) => lines.some(({ text }) => pattern.test(text));
  const what = "leads to every container, unless it gets --providers.docker.exposedByDefault=false";
  const isOpen = has(/providers[._]docker|^docker:/i) && !has(/exposedbydefault\W+false/i);
  // The labels of one service can name several ports.
  const ports = lines.flatMap(({ place, text }) => {
    const [, port] = /^traefik\..*\.server\.port=(\d+)$/i.exec(text) ?? [];
    const isEnabled = lines.some((line) => line.text.startsWith(`labels to ${place}:`));
    return port && isEnabled ? parseUpstream(place, `${place}:${port}`) : [];
  });
  return [
    ...ports,
    ...(isOpen ? [{ kind: "bypass", place: name, what } as const] : []),
    ...readLines(lines, TRAEFIK, name),
  ];
}

/** Reads where Apache and HAProxy send visitors. For these proxies and for Traefik, matching single lines is enough. */
import type { ProxyFiles, ProxyLine } from "../files";
import {
  OBSTACLES,
  EXEMPT_PATH,
  findPrefix,
  parseUpstream,
  unknownDirective,
  type Finding,
  type Reading,
} from "./directives";

type ObstacleKind = keyof typeof OBSTACLES | "unknown";

export interface Grammar {
  /** Matches a line with an upstream, and captures the address in the first group. */
  upstream: RegExp;
  /** Captures the path prefix in a line with an upstream. */
  path?: RegExp;
  /** Captures a host name of the site. */
  name: RegExp;
  /** Lines that are an obstacle. */
  present: [RegExp, ObstacleKind][];
  /** Lines whose absence is an obstacle. */
  absent: [RegExp, ObstacleKind][];
}

export const APACHE_FILES = /\/(apache2|httpd)\/.*\.conf$/;
export const HAPROXY_FILES = /\/haproxy\/.*\.cfg$/;

const APACHE: Grammar = {
  upstream:
    /^(?:ProxyPass(?:Match)?|BalancerMember|RewriteRule(?=.*\[[^\]]*\bP\b))\s(?:.*\s)?"?((?!balancer)\w+:\/\/[^\s"]+)/i,
  path: /^ProxyPass\s+"?(\/[^\s"]*)/i,
  name: /^ServerName\s+([\w.-]+)/i,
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
  name: /hdr\(host\)\s+(?:-i\s+)?([\w.-]+)/,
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

/** The lines of the files whose paths match. */
export const splitLines = (files: ProxyFiles, pattern: RegExp): ProxyLine[] =>
  files.list(pattern).flatMap((path) => {
    const { place, text } = files.read(path);
    return text.split("\n").map((line, i) => ({
      place: `${place}:${i + 1}`,
      text: line.replace(/(^|\s)#.*/, "").trim(),
    }));
  });

/** @param configName reported as the location of a missing line */
export function readLines(lines: ProxyLine[], grammar: Grammar, configName: string): Finding[] {
  const toObstacle = (kind: ObstacleKind, { place, text }: ProxyLine) =>
    kind === "unknown" ? unknownDirective(place, text) : { place, ...OBSTACLES[kind] };
  const isAllowed = (kind: ObstacleKind, text: string) =>
    (kind === "files" || kind === "response") &&
    text.split(/\s+/).some((word) => EXEMPT_PATH.test(word));
  const names = lines.flatMap(({ text }) => grammar.name.exec(text)?.[1] ?? []);
  return [
    ...lines.flatMap(({ place, text }) => {
      const [, address] = grammar.upstream.exec(text) ?? [];
      const path = findPrefix(grammar.path?.exec(text)?.[1] ?? "");
      return address ? parseUpstream(place, address, { names, path }) : [];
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

export function readApache(files: ProxyFiles): Reading {
  const lines = splitLines(files, APACHE_FILES);
  const outside: ProxyLine[] = [];
  const hosts: ProxyLine[][] = [];
  let current = outside;
  for (const line of lines) {
    if (/^<VirtualHost/i.test(line.text)) {
      current = [];
      hosts.push(current);
    }
    current.push(line);
    if (/^<\/VirtualHost/i.test(line.text)) current = outside;
  }
  const passesAll = (part: ProxyLine[]) =>
    part.some(({ text }) => /^(ProxyPass|Redirect(\s+\w+)?)\s+"?\/"?\s+"?\w+:\/\//i.test(text));
  const parts = hosts.length > 0 ? hosts : [outside];
  // Each virtual host inherits the top-level directives.
  const serving = passesAll(outside) ? [] : parts.filter((part) => !passesAll(part));
  const findings = [
    ...serving.map(([{ place }]) => ({ place, ...OBSTACLES.files })),
    ...readLines(lines, APACHE, fileOf(lines)),
  ];
  return { findings };
}

export function readHaproxy(files: ProxyFiles): Reading {
  const lines = splitLines(files, HAPROXY_FILES);
  return { findings: readLines(lines, HAPROXY, fileOf(lines)) };
}

const fileOf = ([first]: ProxyLine[]) => first.place.replace(/:1$/, "");

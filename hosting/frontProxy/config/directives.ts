/** Parses the configuration of a proxy into directives, and defines the findings that this folder's readers report. */
import type { Gap } from "../../../lib/haproxy/accessGaps";
import type { ProxyFile } from "../detect";

export interface Directive {
  words: string[];
  /** File and line. */
  place: string;
  block: Directive[];
}

/** An address to which a proxy passes requests. */
export interface Upstream {
  place: string;
  host: string;
  port: number;
  /** Whether the proxy uses HTTP/1 without TLS here. The relay passes everything else directly to the nodes. */
  isPlain: boolean;
}

/** Something that defeats an access rule. `what` follows the proxy's name in a message, and contains no secrets. */
export interface Obstacle {
  kind: Gap["kind"];
  place: string;
  what: string;
}

export type Finding = Upstream | Obstacle;

/** Obstacles that several readers report. The texts are stored in the proxy settings. */
export const OBSTACLES = {
  files: { kind: "bypass", what: "serves files itself" },
  response: { kind: "bypass", what: "responds itself" },
  cache: { kind: "bypass", what: "responds from its cache" },
  page: { kind: "page", what: "replaces error pages with its own" },
  password: { kind: "login", what: "needs the header Authorization for a password of its own" },
  checkOfPage: { kind: "page", what: "shows its own error page when its health check fails" },
  checkOfLogin: {
    kind: "login",
    what: "makes health checks, which fail unless `http-request allow` exempts their path",
  },
  address: { kind: "address", what: "does not add the visitor's address to X-Forwarded-For" },
  host: { kind: "host", what: "does not pass the Host header on" },
  path: { kind: "path", what: "changes the path" },
} as const;

/** @param name of a directive. Only its first word is reported, because the rest can be secret. */
export const unknownDirective = (place: string, name: string): Obstacle => ({
  kind: "bypass",
  place,
  what: `uses ${/^[\w.-]*/.exec(name)![0]}, which can lead visitors past the balancer`,
});

/** Paths that do not belong to the site: ACME challenges and the proxy's own health check. */
export const EXEMPT_PATH =
  /\/\\?\.well-known\/acme-challenge|^\/(nginx[-_])?(health(z|check)?|ping)\/?$/;

/** @param address such as `http://web:8000/api` or `web:8000` */
export function parseUpstream(place: string, address: string): Upstream {
  const [, scheme = "http", host, port = 80] = /^(?:(\w+):\/\/)?([^:/$]*)(?::(\d+))?/.exec(
    address.replace(/^[^/]*\/\/[^/]*@/, ""),
  )!;
  return { place, host, port: Number(port), isPlain: scheme === "http" || scheme === "ws" };
}

const QUOTED = /"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'/.source;

/** For each configuration language, the pattern of a token and the token that ends a directive. */
export const SYNTAX = {
  nginx: {
    word: new RegExp(`#.*|${QUOTED}|[;{}]|(?:\\$\\{\\w+\\}|[^\\s;{])+`, "g"),
    end: ";",
  },
  caddy: { word: /#.*|"(?:\\.|[^"\\])*"|`[^`]*`|\n|\S+/g, end: "\n" },
};

export function parseDirectives(file: ProxyFile, syntax: (typeof SYNTAX)["nginx"]): Directive[] {
  const top: Directive[] = [];
  const openBlocks = [top];
  let current: Directive | undefined;
  let line = 1;
  let countedUpTo = 0;
  for (const { 0: word, index } of file.text.matchAll(syntax.word)) {
    line += file.text.slice(countedUpTo, index).split("\n").length - 1;
    countedUpTo = index;
    if (word.startsWith("#")) continue;
    if (word === "}" && openBlocks.length > 1) openBlocks.pop();
    if (word === "}" || word === syntax.end) {
      current = undefined;
      continue;
    }
    if (!current) {
      current = { words: [], place: `${file.place}:${line}`, block: [] };
      openBlocks.at(-1)!.push(current);
    }
    if (word === "{") {
      openBlocks.push(current.block);
      current = undefined;
    } else {
      current.words.push(word.replace(/^(["'`])([^]*)\1$/, "$2"));
    }
  }
  return top;
}

/** The directives of a block with this name. */
export const filterDirectives = (block: Directive[], name: string) =>
  block.filter(({ words }) => words[0] === name);

/** The directives and all directives nested in them. */
export const flatten = (directives: Directive[]): Directive[] =>
  directives.flatMap((directive) => [directive, ...flatten(directive.block)]);

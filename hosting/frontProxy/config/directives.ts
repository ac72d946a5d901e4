/** Parses the configuration of a proxy into directives, and defines the findings that this folder's readers report. */
import type { Gap } from "../../../lib/haproxy/accessGaps";
import type { ReplacedProxy } from "../../../lib/haproxy/forwarding";
import { READ_LIMITS, Unreadable, type ProxyFile, type ProxyLine } from "../files";

export interface Directive {
  words: string[];
  /** File and line. */
  place: string;
  block: Directive[];
  /** Distinguishes an empty block from none. */
  hasBraces?: true;
}

/** An address to which a proxy passes requests. */
export interface Upstream {
  place: string;
  /** Empty if it is a variable without a known value. */
  host: string;
  /** With `exposed`, the proxy asks Docker which ports the container exposes. */
  port: number | "exposed" | "unknown";
  /** Whether the proxy uses HTTP/1 without TLS here. The relay passes everything else directly to the nodes. */
  isPlain: boolean;
  /** The path prefix of these requests, without a final slash. Undefined if a pattern selects them. */
  path: string | undefined;
  /** The host names of these requests, as far as the configuration has them. */
  names: string[];
}

/** The requests to which a block applies. */
export type RequestScope = Pick<Upstream, "names" | "path">;

export const ALL_REQUESTS: RequestScope = { names: [], path: "" };

/** Something that defeats an access rule. `what` follows the proxy's name in a message, and contains no secrets. */
export interface Obstacle {
  kind: Gap["kind"];
  place: string;
  what: string;
  /** Set if the proxy is the web server of some pages, such as static files or PHP. */
  servesPages?: true;
  /** Set if a part of the configuration was not read. */
  isUnread?: true;
}

export type Finding = Upstream | Obstacle;

/** What a reader has found in a configuration. */
export interface Reading {
  findings: Finding[];
  /** The hosts that get requests over FastCGI, uwsgi or SCGI. */
  cgiHosts?: string[];
  /** Absent if the balancer never replaces this kind of proxy. */
  replacement?: {
    /** The statements whose job the balancer would not do. */
    extras: ProxyLine[];
    headers: ReplacedProxy;
  };
}

/** Obstacles that several readers report. The texts are stored in the proxy settings. */
export const OBSTACLES = {
  files: { kind: "bypass", what: "serves files itself", servesPages: true },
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
  ...(/cgi|uwsgi|grpc/.test(name) && { servesPages: true }),
});

export const unreadableAt = (place: string, reason: string): Obstacle => ({
  kind: "bypass",
  place,
  what: `has a configuration that cannot be read (${reason}), so it can lead visitors past the balancer`,
  isUnread: true,
});

export const missingInclude = (place: string) =>
  unreadableAt(place, "it includes a file that is not in the project");

/** Paths that do not belong to the site: ACME challenges and the proxy's own health check. */
export const EXEMPT_PATH =
  /\/\\?\.well-known\/acme-challenge|^\/(nginx[-_])?(health(z|check)?|ping)\/?$/;

/** @param address such as `http://web:8000/api` or `web:8000` */
export function parseUpstream(place: string, address: string, scope = ALL_REQUESTS): Upstream {
  const [, scheme = "http", host, port = "80"] = /^(?:(\w+):\/\/)?([^:/]*)(?::([^/]*))?/.exec(
    address.replace(/^[^/]*\/\/[^/]*@/, "").replace("$request_uri", ""),
  )!;
  return {
    place,
    host: /^[\w.-]+$/.test(host) ? host : "",
    port: /^\d+$/.test(port) ? Number(port) : "unknown",
    isPlain: scheme === "http" || scheme === "ws",
    names: scope.names.filter((name) => /^[a-z0-9][\w.-]*$/i.test(name)),
    path: scope.path,
  };
}

/** The literal beginning of a path pattern, such as `/api` of `^/api/(.*)`; undefined if it has none. */
export function findPrefix(pattern: string): string | undefined {
  if (/^\^?\/?\*?$/.test(pattern)) return "";
  return /^\^?((\/[\w.~-]+)+)/.exec(pattern)?.[1];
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

/** @throws Unreadable if the blocks are nested too deeply */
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
      if (openBlocks.length > READ_LIMITS.blockDepth) {
        throw new Unreadable(
          current.place,
          `more than ${READ_LIMITS.blockDepth} blocks are nested`,
        );
      }
      current.hasBraces = true;
      openBlocks.push(current.block);
      current = undefined;
    } else {
      current.words.push(word.replace(/^(["'`])([^]*)\1$/, "$2"));
    }
  }
  return top;
}

/** @throws Unreadable if the includes are nested too deeply, as when a file includes itself */
export function checkIncludeDepth({ place }: Directive, depth: number): void {
  if (depth < READ_LIMITS.includeDepth) return;
  throw new Unreadable(place, `more than ${READ_LIMITS.includeDepth} includes are nested`);
}

export const toLine = ({ place, words }: Directive): ProxyLine => ({
  place,
  text: words.join(" "),
});

/** The directives of a block with this name. */
export const filterDirectives = (block: Directive[], name: string) =>
  block.filter(({ words }) => words[0] === name);

/** The directives and all directives nested in them. */
export const flatten = (directives: Directive[]): Directive[] =>
  directives.flatMap((directive) => [directive, ...flatten(directive.block)]);

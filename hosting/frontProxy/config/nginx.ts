/** Reads where an nginx configuration sends visitors, and what else it does. */
import { resolve } from "node:path/posix";
import type { ReplacedProxy } from "../../../lib/haproxy/forwarding";
import type { ProxyFiles, ProxyLine } from "../files";
import {
  ALL_REQUESTS,
  checkIncludeDepth,
  EXEMPT_PATH,
  filterDirectives,
  findPrefix,
  flatten,
  missingInclude,
  OBSTACLES,
  parseDirectives,
  parseUpstream,
  SYNTAX,
  toLine,
  unknownDirective,
  type Directive,
  type Finding,
  type Reading,
  type RequestScope,
  type Upstream,
} from "./directives";

/** The configuration files, and the folders whose files count without an `include` in the project. */
export const NGINX_FILES =
  /^(?!\/(usr\/share|var|srv)\/).*\/(nginx|angie)(\/(conf\.d|templates|sites-enabled(\/.*)?|.*\.(conf|template)))?$/;

/** Includes that are never followed: they have no effect on where requests go. */
const IGNORED_INCLUDE = /(mime\.types|(cgi|uwsgi)_params|fastcgi\.conf|options-ssl-nginx\.conf)$/;
/** Includes that may match no file of the project. Templates become files in conf.d. */
const OPTIONAL_INCLUDE = /(^|\/nginx\/)(conf\.d|modules-enabled|sites-enabled)\/\*/;
/** The file proxy_params in Debian's package. */
const PROXY_PARAMS = [
  ["proxy_set_header", "Host", "$http_host"],
  ["proxy_set_header", "X-Real-IP", "$remote_addr"],
  ["proxy_set_header", "X-Forwarded-For", "$proxy_add_x_forwarded_for"],
  ["proxy_set_header", "X-Forwarded-Proto", "$scheme"],
];
/** Directives that hand requests to something that this reader cannot follow. */
const UNKNOWN = /^((?!proxy_pass$)\w+_pass|stream|perl|js_content|\w+_by_lua\w*|proxy_store)$/;

/** @param environment the values that nginx's image substitutes in templates */
export function readNginx(files: ProxyFiles, environment: Record<string, string | null>): Reading {
  const top = joinFiles(files, environment);
  const all = flatten(top);
  const context: Context = {
    variables: listVariables(all),
    groups: new Map(filterDirectives(all, "upstream").map((group) => [group.words[1], group])),
    headers: [],
    location: "",
    scope: ALL_REQUESTS,
  };
  return {
    findings: [...all.flatMap(checkDirective), ...readBlock(top, context)],
    cgiHosts: all
      .filter(({ words }) => /^(fastcgi|uwsgi|scgi)_pass$/.test(words[0]))
      .flatMap((directive) => resolveUpstreams(directive, context))
      .map(({ host }) => host),
    replacement: { extras: listExtras(top), headers: findHeaderRules(all) },
  };
}

/** The directives of all files. A file that no other one includes is part of the image's `http` block. */
function joinFiles(files: ProxyFiles, environment: Record<string, string | null>): Directive[] {
  const included = new Set<string>();
  const read = (path: string, depth: number): Directive[] => {
    const file = files.read(path);
    const fill = (variable: string, name: string) => environment[name] ?? variable;
    const text = path.endsWith(".template") ? file.text.replace(/\$\{?(\w+)\}?/g, fill) : file.text;
    return expand(parseDirectives({ ...file, text }, SYNTAX.nginx), depth);
  };
  const expand = (directives: Directive[], depth: number): Directive[] =>
    directives.flatMap((directive) => {
      const [name, pattern = ""] = directive.words;
      if (name !== "include") return { ...directive, block: expand(directive.block, depth) };
      if (IGNORED_INCLUDE.test(pattern)) return [];
      checkIncludeDepth(directive, depth);
      const matches = files.glob(resolve("/etc/nginx", pattern));
      for (const path of matches) included.add(path);
      if (matches.length > 0) return matches.flatMap((path) => read(path, depth + 1));
      if (OPTIONAL_INCLUDE.test(pattern)) return [];
      const isStandard = pattern.endsWith("proxy_params");
      return isStandard ? PROXY_PARAMS.map((words) => ({ ...directive, words })) : directive;
    });

  const paths = files.list(NGINX_FILES).filter((path) => !IGNORED_INCLUDE.test(path));
  const isMain = (path: string) => path.endsWith("/nginx.conf");
  const parsed = new Map<string, Directive[]>();
  for (const path of [...paths.filter(isMain), ...paths.filter((other) => !isMain(other))]) {
    if (!included.has(path)) parsed.set(path, read(path, 0));
  }
  return [...parsed].flatMap(([path, directives]) => (included.has(path) ? [] : directives));
}

/** The value of each variable of `set`; undefined if it has several. */
function listVariables(all: Directive[]): Map<string, string | undefined> {
  const variables = new Map<string, string | undefined>();
  for (const { words } of filterDirectives(all, "set")) {
    const [, name, value] = words;
    variables.set(name, !variables.has(name) || variables.get(name) === value ? value : undefined);
  }
  return variables;
}

/** Checks the directives whose effect does not depend on their context. */
function checkDirective({ place, words }: Directive): Finding | [] {
  const [name = "", value = ""] = words;
  if (UNKNOWN.test(name)) return unknownDirective(place, name);
  if (name === "include") return missingInclude(place);
  if (name === "auth_basic" && value !== "off") return { place, ...OBSTACLES.password };
  if (name === "proxy_cache" && value !== "off") return { place, ...OBSTACLES.cache };
  if (name === "proxy_intercept_errors" && value === "on") return { place, ...OBSTACLES.page };
  const isRedirect = /^(redirect|permanent)$/.test(words[3] ?? "") || /^https?:/.test(words[2]);
  return name === "rewrite" && !isRedirect ? { place, ...OBSTACLES.path } : [];
}

interface Context {
  variables: Map<string, string | undefined>;
  /** The `upstream` blocks, by name. */
  groups: Map<string, Directive>;
  /** The `proxy_set_header` directives in effect. A block that has any such directive inherits none. */
  headers: Directive[];
  /** Path or pattern of the enclosing location. */
  location: string;
  scope: RequestScope;
}

function readBlock(block: Directive[], outer: Context): Finding[] {
  const ownHeaders = filterDirectives(block, "proxy_set_header");
  const context = { ...outer, headers: ownHeaders.length > 0 ? ownHeaders : outer.headers };
  const findings: Finding[] = [];
  for (const directive of block) {
    const { block: inner, place, words } = directive;
    if (words[0] === "proxy_pass") {
      findings.push(...readProxyPass(directive, context));
    } else if (words[0] === "return" && /^2\d\d$/.test(words[1]) && words[1] !== "204") {
      if (!EXEMPT_PATH.test(context.location)) findings.push({ place, ...OBSTACLES.response });
    } else {
      if (servesFiles(directive)) findings.push({ place, ...OBSTACLES.files });
      findings.push(...readBlock(inner, enter(directive, context)));
    }
  }
  return findings;
}

/** The context inside the block of a directive. */
function enter({ block, words }: Directive, context: Context): Context {
  if (words[0] === "server") {
    const names = filterDirectives(block, "server_name").flatMap((line) => line.words.slice(1));
    return { ...context, scope: { names, path: "" } };
  }
  if (words[0] !== "location") return context;
  const location = words.at(-1)!;
  // A named location is usually the fallback for all paths that are no file.
  const path = location.startsWith("@") ? "" : findPrefix(location);
  return { ...context, location, scope: { ...context.scope, path } };
}

/** Whether a `server` or `location` block serves static files, which is nginx's default. */
function servesFiles({ block, words }: Directive): boolean {
  const has = (pattern: RegExp) => block.some((child) => pattern.test(child.words.join(" ")));
  if (has(/^(return |rewrite \^(\S*\.\*\S*)? (https?:|.* (redirect|permanent)$))/)) return false;
  if (words.join(" ") === "server") return !has(/^(location (\^~ )?\/|ssl_reject_handshake on)$/);
  const path = words.at(-1)!;
  if (words[0] !== "location" || EXEMPT_PATH.test(path) || path === "/50x.html") return false;
  const isDenied = has(/^deny all$/) && !has(/^allow /);
  // `try_files /dev/null @name` is a common way to jump to another location.
  if (has(/^try_files /)) return !has(/^try_files [^$]* @\S+$/);
  return !isDenied && !has(/^(\w+_pass |internal$|stub_status)/);
}

/** The address in a directive such as `proxy_pass`, with the values of its variables. */
const readAddress = ({ words }: Directive, { variables }: Context) =>
  (words[1] ?? "").replace(/\$\w+/g, (name) => variables.get(name) ?? name);

/** The servers behind that address: several if it names an `upstream` block. */
function resolveUpstreams(directive: Directive, context: Context): Upstream[] {
  const { groups, scope } = context;
  const upstream = parseUpstream(directive.place, readAddress(directive, context), scope);
  const group = groups.get(upstream.host);
  if (!group) return [upstream];
  return filterDirectives(group.block, "server").map((server) => ({
    ...parseUpstream(server.place, server.words[1] ?? "", scope),
    isPlain: upstream.isPlain,
  }));
}

function readProxyPass(directive: Directive, context: Context): Finding[] {
  const { place } = directive;
  const { headers, location } = context;
  const sends = (header: string, value: RegExp) =>
    headers.some(({ words: [, name = "", text = ""] }) => {
      return name.toLowerCase() === header && value.test(text);
    });
  const [, uri = ""] = /^\w+:\/\/[^/]*(\/.*)/.exec(readAddress(directive, context)) ?? [];
  const findings: Finding[] = resolveUpstreams(directive, context);
  if (!sends("x-forwarded-for", /^\$(proxy_add_x_forwarded_for|remote_addr)$/)) {
    findings.push({ place, ...OBSTACLES.address });
  }
  if (!sends("host", /^\$(http_)?host\b/)) findings.push({ place, ...OBSTACLES.host });
  if (uri !== "" && uri !== location) findings.push({ place, ...OBSTACLES.path });
  return findings;
}

/** Directives whose values make no difference to visitors. */
const TUNING =
  /^(events|http|upstream|user|pid|worker_\w+|multi_accept|use|error_log|access_log|log_format|sendfile|tcp_\w+|types_hash_\w+|default_type|server_tokens|server_name|server_names_hash_\w+|gzip_\w+|keepalive\w*|client_max_body_size|client_body_buffer_size|proxy_(busy_|request_)?buffer\w*)$/;
const TIMEOUTS = /^(proxy_(connect|read|send)|send|client_(body|header))_timeout$/;
/** Up to 10 minutes, which is how long the balancer waits. */
const SHORT_TIME = /^(\d{1,2}s?|[1-5]\d\ds?|600s?|\dm|10m)$/;
/** The other directives whose job the balancer does too, with their allowed arguments. */
const REPLACEABLE = new Map([
  ["gzip", /^off$/],
  ["listen", /^(\[::\]:)?\d+( default_server)?$/],
  ["proxy_cache_bypass", /^\$http_upgrade$/],
  ["proxy_http_version", /^1\.[01]$/],
  ["proxy_pass", /^http:\/\/[\w.:-]+$/],
  ["proxy_redirect", /^off$/],
  // The image's default error page.
  ["error_page", /^(\d+ )+\/50x\.html$/],
  ["root", /^\/usr\/share\/nginx\/html$/],
]);
const REPLACEABLE_HEADERS = new Map([
  ["host", /^\$(http_)?host(:\$server_port)?$/],
  ["x-real-ip", /^\$remote_addr$/],
  ["x-forwarded-for", /^\$proxy_add_x_forwarded_for$/],
  ["x-forwarded-proto", /^\$\w+$/],
  ["x-forwarded-host", /^\$\w+$/],
  ["x-forwarded-port", /^\$\w+$/],
  ["upgrade", /^\$http_upgrade$/],
  ["connection", /^(upgrade|\$\w+)?$/i],
]);

function listExtras(block: Directive[]): ProxyLine[] {
  return block.flatMap((directive) => {
    const line = toLine(directive);
    if (line.text === "map $http_upgrade $connection_upgrade") return [];
    return isReplaceable(directive) ? listExtras(directive.block) : line;
  });
}

function isReplaceable({ block, words }: Directive): boolean {
  const [name = "", ...values] = words;
  const args = values.join(" ");
  if (name === "server") {
    // In an `upstream` block, this is an address.
    if (args) return /^[\w.:-]+$/.test(args);
    return block.some((child) => toLine(child).text === "location /");
  }
  if (name === "location") {
    const forwards = /^[/\w.-]+$/.test(args) && filterDirectives(block, "proxy_pass").length > 0;
    return forwards || args === "= /50x.html";
  }
  if (name === "proxy_set_header") {
    return REPLACEABLE_HEADERS.get(values[0]?.toLowerCase())?.test(values[1]) ?? false;
  }
  if (TIMEOUTS.test(name)) return SHORT_TIME.test(args);
  return TUNING.test(name) || (REPLACEABLE.get(name)?.test(args) ?? false);
}

function findHeaderRules(all: Directive[]): ReplacedProxy {
  const overwrites = new Set<string>();
  let appendsAddress = false;
  for (const { words } of filterDirectives(all, "proxy_set_header")) {
    const [, name = "", value = ""] = words.map((word) => word.toLowerCase());
    if (name === "x-forwarded-for") appendsAddress = true;
    if (value === "$proxy_add_x_forwarded_for") continue;
    if (name.startsWith("x-") && REPLACEABLE_HEADERS.has(name) && !value.startsWith("$http_x_"))
      overwrites.add(name);
  }
  return { overwrites: [...overwrites].sort(), appendsAddress, invalidInNames: "[^a-z0-9-]" };
}

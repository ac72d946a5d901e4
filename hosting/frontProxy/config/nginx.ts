/** Reads where an nginx configuration sends visitors. */
import { resolve } from "node:path/posix";
import type { ProxyFile } from "../detect";
import {
  flatten,
  filterDirectives,
  OBSTACLES,
  EXEMPT_PATH,
  parseDirectives,
  parseUpstream,
  SYNTAX,
  unknownDirective,
  type Directive,
  type Finding,
} from "./directives";

export const NGINX_CONFIGURATION =
  /\/(nginx|angie)(\/(conf\.d|templates|sites-enabled))?$|\/(nginx|angie)\/(.*\.(conf|template)|sites-enabled\/.*|proxy_params)$/;

/** Includes that need no check: standard files of the image or of certbot, and wildcards for files read anyway. */
const HARMLESS_INCLUDE =
  /(mime\.types|_params|options-ssl-nginx\.conf)$|\/nginx\/(conf\.d|modules-enabled|sites-enabled)\/\*/;
/** The relevant lines of the file proxy_params in Debian's package. */
const PROXY_PARAMS = [
  ["proxy_set_header", "Host", "$http_host"],
  ["proxy_set_header", "X-Forwarded-For", "$proxy_add_x_forwarded_for"],
];
/** Directives that hand requests to something that this reader cannot follow. */
const UNKNOWN = /^((?!proxy_pass$)\w+_pass|stream|perl|js_content|\w+_by_lua\w*|proxy_store)$/;

/** @param environment the values that nginx's image substitutes in templates */
export function readNginx(
  files: ProxyFile[],
  environment: Record<string, string | null>,
): Finding[] {
  const substitute = (text: string) =>
    text.replace(/\$\{?(\w+)\}?/g, (variable, name: string) => environment[name] ?? variable);
  const filled = files.map((file) =>
    file.path.endsWith(".template") ? { ...file, text: substitute(file.text) } : file,
  );
  const top = joinFiles(filled);
  const allDirectives = flatten(top);
  return [
    ...allDirectives.flatMap(checkDirective),
    ...readBlock(top, { allDirectives, headers: [], path: "" }),
  ];
}

/** The directives of all files. A file that no other one includes is part of the image's `http` block. */
function joinFiles(files: ProxyFile[]): Directive[] {
  const included = new Set<ProxyFile>();
  const expand = (directives: Directive[], parents: ProxyFile[]): Directive[] =>
    directives.flatMap((directive) => {
      const [name, pattern = ""] = directive.words;
      if (name !== "include") return { ...directive, block: expand(directive.block, parents) };
      const matches = files.filter((file) => isIncluded(file, pattern) && !parents.includes(file));
      for (const file of matches) included.add(file);
      if (matches.length > 0) return matches.flatMap((file) => read(file, parents));
      const isStandard = pattern.endsWith("proxy_params");
      return isStandard ? PROXY_PARAMS.map((words) => ({ ...directive, words })) : directive;
    });
  const read = (file: ProxyFile, parents: ProxyFile[]) =>
    expand(parseDirectives(file, SYNTAX.nginx), [...parents, file]);
  const parsed = files.map((file) => ({ file, directives: read(file, []) }));
  return parsed.flatMap(({ file, directives }) => (included.has(file) ? [] : directives));
}

function isIncluded({ path }: ProxyFile, pattern: string): boolean {
  const escaped = resolve("/etc/nginx", pattern).replace(/[^\w/*]/g, "\\$&");
  return new RegExp(`^${escaped.replaceAll("*", "[^/]*")}$`).test(path);
}

/** Checks the directives whose effect does not depend on their context. */
function checkDirective({ place, words }: Directive): Finding | [] {
  const [name = "", value = ""] = words;
  if (UNKNOWN.test(name)) return unknownDirective(place, name);
  if (name === "include" && !HARMLESS_INCLUDE.test(value)) return unknownDirective(place, name);
  if (name === "auth_basic" && value !== "off") return { place, ...OBSTACLES.password };
  if (name === "proxy_cache" && value !== "off") return { place, ...OBSTACLES.cache };
  if (name === "proxy_intercept_errors" && value === "on") return { place, ...OBSTACLES.page };
  const isRedirect = /^(redirect|permanent)$/.test(words[3] ?? "") || /^https?:/.test(words[2]);
  return name === "rewrite" && !isRedirect ? { place, ...OBSTACLES.path } : [];
}

interface Context {
  allDirectives: Directive[];
  /** The `proxy_set_header` directives in effect. A block that has any such directive inherits none. */
  headers: Directive[];
  /** Path of the enclosing location. */
  path: string;
}

function readBlock(block: Directive[], outer: Context): Finding[] {
  const ownHeaders = filterDirectives(block, "proxy_set_header");
  const context = { ...outer, headers: ownHeaders.length > 0 ? ownHeaders : outer.headers };
  return block.flatMap((directive): Finding[] => {
    const { block: inner, place, words } = directive;
    if (words[0] === "proxy_pass") return readProxyPass(directive, context);
    if (words[0] === "return" && /^2\d\d$/.test(words[1]) && words[1] !== "204")
      return EXEMPT_PATH.test(context.path) ? [] : [{ place, ...OBSTACLES.response }];
    const path = words[0] === "location" ? words.at(-1)! : context.path;
    const files = servesFiles(directive) ? [{ place, ...OBSTACLES.files }] : [];
    return [...files, ...readBlock(inner, { ...context, path })];
  });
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

function readProxyPass(
  { place, words }: Directive,
  { allDirectives, headers, path }: Context,
): Finding[] {
  const valueOf = (variable: string) => {
    const values = filterDirectives(allDirectives, "set").filter(
      (directive) => directive.words[1] === variable,
    );
    const distinct = [...new Set(values.map((value) => value.words[2]))];
    return distinct.length === 1 ? distinct[0] : variable;
  };
  const address = (words[1] ?? "").replace(/\$\w+/g, valueOf);
  const upstream = parseUpstream(place, address);
  const group = filterDirectives(allDirectives, "upstream").find(
    (directive) => directive.words[1] === upstream.host,
  );
  const servers = filterDirectives(group?.block ?? [], "server").map((server) => {
    return { ...parseUpstream(server.place, server.words[1]), isPlain: upstream.isPlain };
  });
  const sends = (header: string, value: RegExp) =>
    headers.some(
      (directive) => directive.words[1].toLowerCase() === header && value.test(directive.words[2]),
    );
  const [, uri = ""] = /^\w+:\/\/[^/]*(\/.*)/.exec(address) ?? [];
  const obstacles = [
    !sends("x-forwarded-for", /^\$(proxy_add_x_forwarded_for|remote_addr)$/) && OBSTACLES.address,
    !sends("host", /^\$(http_)?host\b/) && OBSTACLES.host,
    uri !== "" && uri !== path && OBSTACLES.path,
  ];
  return [
    ...(group ? servers : [upstream]),
    ...obstacles.flatMap((obstacle) => (obstacle ? { place, ...obstacle } : [])),
  ];
}

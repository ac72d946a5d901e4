/** Reads where a Caddy configuration sends visitors, and what else it does. */
import { dirname, resolve } from "node:path/posix";
import type { ProxyFiles, ProxyLine } from "../files";
import {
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
} from "./directives";

export const CADDY_FILES = /\/caddy\/[^/]*Caddyfile$/;

/** Directives that send no content to visitors. */
const HARMLESS =
  /^(@.*|abort|bind|encode|error|forward_auth|handle_errors|header|log\w*|redir|request_body|root|tls|vars)$/;
const GROUPS = ["handle", "handle_path", "route"];
const REWRITES = ["handle_path", "rewrite", "uri"];

const HEADERS = {
  overwrites: ["x-forwarded-for", "x-forwarded-host", "x-forwarded-proto"],
  appendsAddress: true,
  // Since Caddy 2.11.4, and in Debian's package.
  invalidInNames: "_",
};

/** @param environment the values for Caddy's `{$NAME}` placeholders */
export function readCaddy(files: ProxyFiles, environment: Record<string, string | null>): Reading {
  const top = files.list(CADDY_FILES).flatMap((path) => readFile(files, path, environment, 0));
  // The global options have no address.
  const options = top.flatMap(({ block, words }) => (words.length === 0 ? block : []));
  const blocks = top.filter(({ words }) => words.length > 0 && words[0] !== "import");
  const snippets = new Set(blocks.map(({ words }) => words[0]));
  const isMissing = ({ words }: Directive) => !snippets.has(`(${words[1]})`);
  const imports = filterDirectives(flatten(top), "import");
  const sites = addBraces(blocks);

  const findings: Finding[] = imports.filter(isMissing).map(({ place }) => missingInclude(place));
  for (const { block, words } of sites) {
    const names = words.map((address) => address.replace(/^\w+:\/\/|[:/,].*/g, ""));
    findings.push(...block.flatMap((directive) => readDirective(directive, { names, path: "" })));
  }
  const cgiHosts = filterDirectives(flatten(top), "php_fastcgi").flatMap(({ place, words }) =>
    words.slice(1).map((address) => parseUpstream(place, address).host),
  );
  return {
    findings,
    cgiHosts,
    replacement: { extras: listExtras(options, sites), headers: HEADERS },
  };
}

/** The directives of a file and of the files that it imports. The import of a snippet stays. */
function readFile(
  files: ProxyFiles,
  path: string,
  environment: Record<string, string | null>,
  depth: number,
): Directive[] {
  const expand = (directives: Directive[]): Directive[] =>
    directives.flatMap((directive) => {
      const [name, pattern = ""] = directive.words;
      if (name !== "import") return { ...directive, block: expand(directive.block) };
      checkIncludeDepth(directive, depth);
      // Caddy does not import a file into itself.
      const matches = files.glob(resolve(dirname(path), pattern)).filter((other) => other !== path);
      if (matches.length === 0) return directive;
      return matches.flatMap((other) => readFile(files, other, environment, depth + 1));
    });
  const file = files.read(path);
  const text = file.text.replace(
    /\{\$(\w+)(?::([^{}]*))?\}/g,
    (placeholder, name: string, fallback?: string) => environment[name] ?? fallback ?? placeholder,
  );
  return expand(parseDirectives({ ...file, text }, SYNTAX.caddy));
}

/** The only site of a file needs no braces, and a list of addresses continues after a comma. */
function addBraces(blocks: Directive[]): Directive[] {
  const start = blocks.findIndex(
    ({ hasBraces, words }) => !hasBraces && !words.at(-1)!.endsWith(","),
  );
  if (start < 0) return blocks;
  return [...blocks.slice(0, start), { ...blocks[start], block: blocks.slice(start + 1) }];
}

function readDirective(directive: Directive, outer: RequestScope): Finding[] {
  const { block, place, words } = directive;
  const [name = "", matcher = ""] = words;
  const scope = /^[/@]/.test(matcher) ? { ...outer, path: findPrefix(matcher) } : outer;
  const rewrites = REWRITES.includes(name) ? [{ place, ...OBSTACLES.path }] : [];
  if (GROUPS.includes(name))
    return [...rewrites, ...block.flatMap((child) => readDirective(child, scope))];
  // A snippet is read where it is defined.
  if (rewrites.length > 0 || HARMLESS.test(name) || name === "import") return rewrites;
  if (/^basic_?auth$/.test(name)) return [{ place, ...OBSTACLES.password }];
  if (name === "reverse_proxy") return readReverseProxy(directive, scope);
  if (EXEMPT_PATH.test(scope.path ?? "")) return [];
  if (name === "file_server") return [{ place, ...OBSTACLES.files }];
  if (name !== "respond") return [unknownDirective(place, name)];
  return /^([345]\d\d|204)$/.test(words.at(-1)!) ? [] : [{ place, ...OBSTACLES.response }];
}

function readReverseProxy({ block, place, words }: Directive, scope: RequestScope): Finding[] {
  const addresses = [words, ...filterDirectives(block, "to").map((option) => option.words)]
    .flatMap((line) => line.slice(1))
    .filter((word) => !/^[/@*]/.test(word));
  return [
    ...addresses.map((address) => parseUpstream(place, address, scope)),
    ...block.flatMap(readOption),
  ];
}

function readOption({ block, place, words }: Directive): Finding | Finding[] {
  const text = words.join(" ");
  const isOtherProtocol = block.some((child) => /^(tls|versions)/.test(child.words[0]));
  if (/^(dynamic|transport (?!http$))/.test(text) || isOtherProtocol)
    return unknownDirective(place, words[0]);
  if (/^health_(uri|path)/.test(text))
    return [OBSTACLES.checkOfPage, OBSTACLES.checkOfLogin].map((obstacle) => ({
      place,
      ...obstacle,
    }));
  if (/^handle_response/.test(text)) return { place, ...OBSTACLES.page };
  if (/^rewrite/.test(text)) return { place, ...OBSTACLES.path };
  if (/^header_up host (?!\{(http\.request\.)?host(port)?\}$)/i.test(text))
    return { place, ...OBSTACLES.host };
  const isAddress = /\{(remote_host|client_ip|http\.request\.remote\.host)\}$/.test(text);
  return /^header_up [+-]?x-forwarded-for/i.test(text) && !isAddress
    ? { place, ...OBSTACLES.address }
    : [];
}

/** Caddy gets a certificate for each name that has neither `http://` nor port 80. */
const PLAIN_ADDRESS = /^(http:\/\/[\w.*-]*(:\d+)?|[\w.*-]*:80|:(?!443)\d+)$/;
const REPLACEABLE = /^(auto_https off|admin off|log|reverse_proxy (\/?\* )?(http:\/\/)?[\w.:-]+)$/;

function listExtras(options: Directive[], sites: Directive[]): ProxyLine[] {
  const isPlain = (site: Directive) => PLAIN_ADDRESS.test(toLine(site).text);
  const isExtra = (directive: Directive) =>
    directive.block.length > 0 || !REPLACEABLE.test(toLine(directive).text);
  const inSites = sites.flatMap((site) => (isPlain(site) ? site.block.filter(isExtra) : site));
  return [...options.filter(isExtra), ...inSites].map(toLine);
}

/** Reads where a Caddy configuration sends visitors. */
import type { ProxyFile } from "../detect";
import {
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

export const CADDY_FILES = /\/caddy\/.*(Caddyfile|\.caddy)$/;

/** Directives that send no content to visitors. */
const HARMLESS =
  /^(@.*|abort|bind|encode|error|forward_auth|handle_errors|header|log\w*|redir|request_body|root|tls|vars)$/;
const GROUPS = ["handle", "handle_path", "route"];
const REWRITES = ["handle_path", "rewrite", "uri"];

/** @param environment the values for Caddy's `{$NAME}` placeholders */
export function readCaddy(
  files: ProxyFile[],
  environment: Record<string, string | null>,
): Finding[] {
  const substitute = (text: string) =>
    text.replace(
      /\{\$(\w+)(?::([^}]*))?\}/g,
      (placeholder, name: string, fallback?: string) =>
        environment[name] ?? fallback ?? placeholder,
    );
  const top = files.flatMap((file) => {
    const [first, ...rest] = parseDirectives({ ...file, text: substitute(file.text) }, SYNTAX.caddy)
      // The global options have no address.
      .filter(({ words }) => words.length > 0);
    if (!first) return [];
    // The only site of a file needs no braces.
    return first.block.length === 0 ? [{ ...first, block: rest }] : [first, ...rest];
  });
  const snippets = top.map(({ words }) => words[0]);
  const directives = top.flatMap((site) => (site.words[0] === "import" ? site : site.block));
  return directives.flatMap((directive) => readDirective(directive, snippets, ""));
}

/** @param path of the enclosing block */
function readDirective(directive: Directive, snippets: string[], path: string): Finding[] {
  const { block, place, words } = directive;
  const [name = "", first = ""] = words;
  const ownPath = first.startsWith("/") ? first : path;
  const rewrites = REWRITES.includes(name) ? [{ place, ...OBSTACLES.path }] : [];
  if (GROUPS.includes(name))
    return [...rewrites, ...block.flatMap((child) => readDirective(child, snippets, ownPath))];
  if (rewrites.length > 0 || HARMLESS.test(name)) return rewrites;
  if (/^basic_?auth$/.test(name)) return [{ place, ...OBSTACLES.password }];
  if (name === "reverse_proxy") return readReverseProxy(directive);
  if (name === "import" && snippets.includes(`(${first})`)) return [];
  if (EXEMPT_PATH.test(ownPath)) return [];
  if (name === "file_server") return [{ place, ...OBSTACLES.files }];
  if (name !== "respond") return [unknownDirective(place, name)];
  return /^([345]\d\d|204)$/.test(words.at(-1)!) ? [] : [{ place, ...OBSTACLES.response }];
}

function readReverseProxy({ block, place, words }: Directive): Finding[] {
  const addresses = [words, ...filterDirectives(block, "to").map((option) => option.words)]
    .flatMap((line) => line.slice(1))
    .filter((word) => !/^[/@*]/.test(word));
  return [
    ...addresses.map((address) => parseUpstream(place, address)),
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

/** Finds lines of haproxy.cfg that HAProxy accepts, but that have no effect, or that silently disable a part of the lab. */
import { parseSections, type ConfigSection } from "../haproxy/configLines";
import { matchNodes } from "../haproxy/needsReload";
import { splitServerLines, type ServerLine } from "../haproxy/serverLines";
import { findProxyOption, isOn, valueOf } from "../haproxy/serverOptions";
import { TEMPLATE } from "../haproxy/templateLines";
import { formatSet } from "../settings/hints";
import { suffixOf } from "../settings/nodeName";

/** A rendered haproxy.cfg. */
interface Config {
  sections: ConfigSection[];
  /** The nodes' servers, by name. */
  servers: [name: string, server: ServerLine][];
}

/**
 * @param text the rendered haproxy.cfg
 * @param nodes the names of the declared nodes
 */
export function listTemplateWarnings(text: string, nodes: string[]): string[] {
  const { servers } = splitServerLines(text, matchNodes(nodes));
  const config: Config = { sections: parseSections(text), servers: [...servers] };
  return [
    findOverriddenCookie,
    findRenamedFrontend,
    findIgnoredCheckRequest,
    findUncheckedProxyProtocol,
    findTakenCounter,
    findCutSessions,
    findDaemon,
  ].flatMap((find) => find(config) ?? []);
}

/** The lines of the sections with this name that match a pattern, with one space between their words. */
const listLines = ({ sections }: Config, section: string, pattern: RegExp) =>
  sections
    .filter(({ name }) => name === section)
    .flatMap(({ statements }) => statements.map((words) => words.join(" ")))
    .filter((line) => pattern.test(line));

function findOverriddenCookie(config: Config): string | undefined {
  const cookies = listLines(config, "nodes", /^cookie /);
  const last = cookies.at(-1);
  // The last line wins. Custom rules come after the built-in one.
  if (last === cookies[0] || last !== "cookie SERVERID insert indirect httponly dynamic") {
    return undefined;
  }
  return (
    `${TEMPLATE}: the built-in sticky cookie overrides \`${cookies[0]}\`. To use your cookie, run:\n` +
    `  ${formatSet("stickySessions", false)}`
  );
}

function findRenamedFrontend({ sections }: Config): string | undefined {
  if (sections.some(({ name }) => name === "localnodes")) return undefined;
  return (
    `${TEMPLATE}: the frontend is no longer named localnodes. The dashboard then counts no visitors, and ` +
    "an update just after a reload can lose requests. Restore the name."
  );
}

/** `http-check send` wins over an earlier `option httpchk`, and a later one replaces it. */
function findIgnoredCheckRequest(config: Config): string | undefined {
  const lines = listLines(config, "nodes", /^(option httpchk|http-check send)( |$)/);
  const option = lines.findLast((line) => line.startsWith("option httpchk "));
  const request = lines.findLast((line) => line.startsWith("http-check send "));
  if (!option || !request?.includes(" uri ")) return undefined;
  if (lines.indexOf(option) > lines.indexOf(request)) return undefined;
  return (
    `haproxy.cfg: \`http-check send\` overrides the arguments of \`${option}\`. Remove them. To check another page, run:\n` +
    `  ${formatSet("healthPath", "PATH")}`
  );
}

/** HAProxy derives the check's protocol from `send-proxy` only in a file, and not for a server that is added later. */
function findUncheckedProxyProtocol(config: Config): string | undefined {
  for (const [name, server] of config.servers) {
    const option = findProxyOption(server);
    const connects = listLines(config, `nodes${suffixOf(name)}`, /^http-check connect( |$)/);
    if (!option || connects.some((line) => / send-proxy( |$)/.test(line))) continue;
    const usesServerOptions = connects.every((line) => / default( |$)/.test(line));
    if (usesServerOptions && isOn(server, "check-send-proxy")) continue;
    return (
      `haproxy.cfg: the server ${name} has \`${option}\`, which its health check does not always use. If the application ` +
      "does not accept the PROXY protocol, every request fails although the node looks healthy. " +
      (usesServerOptions
        ? "Remove the option, or add `check-send-proxy`."
        : "Then remove the option.")
    );
  }
  return undefined;
}

/** The first rule that tracks a counter wins, and the histogram's rule is one of the last. */
function findTakenCounter(config: Config): string | undefined {
  const tracking = /^(http|tcp)-\S+ (\w+ )?track-sc0 /;
  const lines = ["localnodes", "nodes"].flatMap((name) => listLines(config, name, tracking));
  const histogram = lines.findIndex((line) => line.includes(" res.timer.hdr,"));
  const comesFirst = (line: string, index: number) =>
    index < histogram || !line.startsWith("http-response ");
  if (histogram < 0 || !lines.some(comesFirst)) return undefined;
  return (
    "haproxy.cfg: a rule uses `track-sc0`, which the balancer needs for the response times on the dashboard. " +
    "Use `track-sc1` or `track-sc2`, and change fetches such as `sc_http_req_rate(0)` to match."
  );
}

function findCutSessions({ servers }: Config): string | undefined {
  if (!servers.some(([, server]) => valueOf(server, "on-marked-down") === "shutdown-sessions")) {
    return undefined;
  }
  return (
    "haproxy.cfg: `on-marked-down shutdown-sessions` also cuts the open requests of a node that is being drained, so " +
    "each release and each removal of a node loses requests. Remove the option."
  );
}

/** A reload ignores `daemon`, so the update succeeds. */
function findDaemon({ sections }: Config): string | undefined {
  const statements = sections
    .filter(({ kind }) => kind === "global")
    .flatMap(({ statements }) => statements);
  if (!statements.some(([keyword]) => keyword === "daemon")) return undefined;
  return (
    "haproxy.cfg: with `daemon`, s6 loses track of HAProxy at the balancer's next start, and starts another one every " +
    "second until the memory is full. Remove the line."
  );
}

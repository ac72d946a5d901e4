/** Decides between the Runtime API and a reload: for the balancer, the summary of a preview and the verdict of an update. */
import { isDeepStrictEqual } from "node:util";
import { suffixOf } from "../settings/nodeName";
import { splitServerLines, type IsNodeServer, type ServerLine } from "./serverLines";

/**
 * The options that have the same effect in `add server` as in a file, with their numbers of arguments. HAProxy refuses
 * some others, and accepts some without applying them, such as `agent-check`.
 */
export const RUNTIME_OPTIONS = new Map(
  Object.entries({
    addr: 1,
    backup: 0,
    check: 0,
    "check-proto": 1,
    "check-send-proxy": 0,
    cookie: 1,
    downinter: 1,
    "error-limit": 1,
    fall: 1,
    fastinter: 1,
    guid: 1,
    "hash-key": 1,
    id: 1,
    inter: 1,
    maxconn: 1,
    maxqueue: 1,
    minconn: 1,
    "no-backup": 0,
    "no-send-proxy": 0,
    "no-send-proxy-v2": 0,
    "no-tfo": 0,
    observe: 1,
    "on-error": 1,
    "on-marked-down": 1,
    "on-marked-up": 1,
    "pool-conn-name": 1,
    "pool-low-conn": 1,
    "pool-max-conn": 1,
    "pool-purge-delay": 1,
    port: 1,
    proto: 1,
    "proxy-v2-options": 1,
    rise: 1,
    "send-proxy": 0,
    "send-proxy-v2": 0,
    slowstart: 1,
    source: 1,
    tfo: 0,
    verify: 1,
    weight: 1,
    ws: 1,
  }),
);

/** The Runtime API refuses these options, each with one argument. They have no effect on a server with an IP address. */
const DNS_OPTIONS = ["init-addr", "resolve-net", "resolve-opts", "resolve-prefer", "resolvers"];

/** The Runtime API reads 64 words of a command, and `add server` has four before the options. */
const MAX_OPTION_WORDS = 60;
/** The Runtime API knows neither quotes nor variables. */
const PLAIN_WORD = /^[\w.,:()-]+$/;

/** Whether a server has an IPv4 address and a port that HAProxy takes as written, unlike a host name or a variable. */
export const hasLiteralEndpoint = ({ endpoint }: ServerLine) => /^[\d.]+:[1-9]\d*$/.test(endpoint);

function acceptsNewServers({ balance, hashType }: ServerLine["backend"]): boolean {
  if (/^(roundrobin|leastconn|first|random)\b/.test(balance)) return true;
  return balance !== "static-rr" && hashType === "consistent";
}

function areRuntimeOptions([option, ...words]: string[]): boolean {
  if (option === undefined) return true;
  const argumentCount = RUNTIME_OPTIONS.get(option);
  return argumentCount !== undefined && areRuntimeOptions(words.slice(argumentCount));
}

/** The options for `add server`. They include the inherited ones, because HAProxy applies no `default-server` line. */
export const listOptionsToAdd = ({ options }: ServerLine): string[] =>
  options.filter((word, i) => !DNS_OPTIONS.includes(word) && !DNS_OPTIONS.includes(options[i - 1]));

/** Whether `add server` is certain to create the same server as a reload. */
export function canAddAtRuntime(server: ServerLine): boolean {
  const { backend, isConditional } = server;
  const options = listOptionsToAdd(server);
  return (
    !isConditional &&
    hasLiteralEndpoint(server) &&
    acceptsNewServers(backend) &&
    // An added server is DOWN until its first health check.
    options.includes("check") &&
    options.length <= MAX_OPTION_WORDS &&
    options.every((word) => PLAIN_WORD.test(word)) &&
    areRuntimeOptions(options)
  );
}

/** Recognises the servers of the nodes with these names. */
export const matchNodes =
  (names: string[]): IsNodeServer =>
  (backend, name) =>
    backend === `nodes${suffixOf(name)}` && names.includes(name);

/**
 * Whether HAProxy has to reload to get from one haproxy.cfg to another.
 *
 * @param replaced the nodes that a rollout removes and adds in between, which can give them another address
 */
export function needsReload(
  before: string,
  after: string,
  isNodeServer: IsNodeServer,
  replaced: string[] = [],
): boolean {
  const old = splitServerLines(before, isNodeServer);
  const next = splitServerLines(after, isNodeServer);
  if (old.rest !== next.rest) return true;
  return [...next.servers].some(([name, server]) => {
    const previous = old.servers.get(name);
    if (!previous) return !canAddAtRuntime(server);
    if (!isDeepStrictEqual(previous.options, server.options)) return true;
    // With a host name, as on a Swarm, a server can stay while its node is replaced.
    const isAddedAgain = replaced.includes(name) && [previous, server].every(hasLiteralEndpoint);
    return isAddedAgain ? !canAddAtRuntime(server) : previous.endpoint !== server.endpoint;
  });
}

/** The servers in a haproxy.cfg and in the running HAProxy. */
import { isIPv4 } from "node:net";
import { isSectionHeader, parseConfigLines } from "../../../lib/haproxy/configLines";
import type { ProxyNode } from "../../../lib/haproxy/render";
import {
  isInMaintenance,
  isSetToMaintenance,
  type ServerStatus,
} from "../../../lib/haproxy/serverStatus";
import { suffixOf } from "../../../lib/settings/nodeName";
import { isNodeBackend, isNodeServer } from "./extraServers";
import { sendCommands, tolerate } from "./haproxyCli";
import { backendOf, serverOf, type Worker } from "./haproxyProcess";

/** A haproxy.cfg, split into the server lines of the nodes and everything else. */
interface SplitConfig {
  rest: string;
  /** Arguments of the lines `default-server`, by backend. HAProxy does not apply them to servers added at run time. */
  defaults: Map<string, string[]>;
  /** Address and arguments by server name. */
  servers: Map<string, string>;
}

function splitServers(text: string): SplitConfig {
  const servers = new Map<string, string>();
  const defaults = new Map<string, string[]>();
  const rest: string[] = [];
  let backend = "";
  let lastWithNodes = "";
  for (const line of parseConfigLines(text)) {
    const [keyword, ...args] = line.words;
    if (isSectionHeader(line)) backend = keyword === "backend" ? args[0] : "";
    // A second server with a node's name is left to `haproxy -c`.
    if (keyword === "server" && isNodeServer(backend, args[0]) && !servers.has(args[0])) {
      lastWithNodes = backend;
      servers.set(args[0], args.slice(1).join(" "));
    } else {
      rest.push(line.text);
    }
    // `default-server` applies only to the servers below it.
    if (isNodeBackend(backend) && keyword === "default-server" && backend !== lastWithNodes) {
      defaults.set(backend, [...(defaults.get(backend) ?? []), ...args]);
    }
  }
  return { rest: rest.join("\n"), defaults, servers };
}

/** The nodes' servers in a haproxy.cfg; on a Swarm their addresses are host names. */
export function listServers(text: string): ProxyNode[] {
  return [...splitServers(text).servers].map(([name, args]) => {
    const [address, port] = args.split(" ")[0].split(":");
    return { name, address, port: Number(port) };
  });
}

/**
 * Whether the Runtime API can turn one haproxy.cfg into the other: only servers differ, and the new ones have
 * addresses. HAProxy cannot add a server with a host name at run time.
 */
export function differInServersOnly(before: string, after: string): boolean {
  const old = splitServers(before);
  const next = splitServers(after);
  const added = listServers(after).filter(({ name }) => !old.servers.has(name));
  return (
    old.rest === next.rest &&
    added.every(({ address }) => isIPv4(address)) &&
    [...next.servers].every(([name, args]) => (old.servers.get(name) ?? args) === args)
  );
}

/**
 * Whether HAProxy has exactly these servers, apart from removed ones. The address of a server with a host name comes
 * from DNS, and HAProxy shows neither address nor port while there is none. So only the name is compared.
 */
export function hasServers(actual: readonly ServerStatus[], wanted: readonly ProxyNode[]): boolean {
  const names = new Map(wanted.map((node) => [node.name, node]));
  const active = actual.filter((server) => names.has(server.name) || !isInMaintenance(server));
  return (
    active.length === wanted.length &&
    active.every(({ name, address, port }) => {
      const node = names.get(name);
      if (node === undefined) return false;
      return !isIPv4(node.address) || (node.address === address && node.port === port);
    })
  );
}

/**
 * Moves the current worker from one haproxy.cfg to another through the Runtime API, without a reload. Removed servers
 * get no new requests; removals.ts deletes them later.
 *
 * @param servers the servers that the worker has
 * @throws Error with HAProxy's message when it refuses a command
 */
export async function changeServers(
  servers: readonly ServerStatus[],
  before: string,
  after: string,
): Promise<void> {
  const { defaults, servers: wanted } = splitServers(after);
  const applied = splitServers(before).servers;
  const actual = new Map(servers.map((server) => [server.name, server]));
  const commands: string[] = [];
  for (const [name, server] of actual) {
    if (!wanted.has(name) && !isSetToMaintenance(server)) commands.push(setState(name, "maint"));
  }
  for (const [name, args] of wanted) {
    const server = actual.get(name);
    if (server === undefined) {
      const settings = [args, ...(defaults.get(backendOf(name)) ?? [])].join(" ");
      commands.push(`add server ${serverOf(name)} ${settings}`);
    }
    // A server that was already configured and is in maintenance was disabled manually, and stays disabled.
    if (server === undefined || (isSetToMaintenance(server) && !applied.has(name))) {
      commands.push(`enable health ${serverOf(name)}`);
      // No requests before the first health check, because the node may only just be starting. A server that
      // leaves maintenance counts as healthy and takes waiting requests at once, unless it is draining.
      commands.push(setState(name, "drain"));
      commands.push(`set server ${serverOf(name)} health down`);
      commands.push(setState(name, "ready"));
    }
  }
  await sendCommands(commands);
}

/** The backends with exactly one server, which HAProxy has to retry even if it is down; see parts/noHealthyNode.hbs. */
export class SingleServers {
  private written = "";

  /** @param withExtraServers the backends that have other servers than nodes */
  async update({ id, servers }: Worker, withExtraServers: ReadonlySet<string>): Promise<void> {
    const suffixes = servers.map(({ name }) => suffixOf(name));
    const commands = [...new Set(suffixes)].flatMap((suffix) => {
      const map = `virt@single${suffix}`;
      const isSingle =
        suffixes.indexOf(suffix) === suffixes.lastIndexOf(suffix) &&
        !withExtraServers.has(`nodes${suffix}`);
      return [`clear map ${map}`, ...(isSingle ? [`add map ${map} on yes`] : [])];
    });
    // A new worker starts with empty maps.
    const wanted = [id, ...commands].join();
    if (wanted === this.written) return;
    await sendCommands(commands).catch(tolerate("undeclared"));
    this.written = wanted;
  }
}

/** Sends requests to servers that have passed the configurator's own check, without waiting for HAProxy's. */
export const markHealthy = (names: readonly string[]) =>
  sendCommands(names.map((name) => `set server ${serverOf(name)} health up`));

/**
 * Disables the health checks of servers until the next reload. These nodes have a new health check, but HAProxy checks
 * all servers of a backend in the same way.
 */
export const disableChecks = (names: readonly string[]) =>
  sendCommands(names.map((name) => `disable health ${serverOf(name)}`));

export const setState = (name: string, state: "drain" | "maint" | "ready") =>
  `set server ${serverOf(name)} state ${state}`;

/** Reads the nodes' `server` lines of a haproxy.cfg, with everything that they inherit. */
import { isSectionHeader, parseConfigLines, parseHeader } from "./configLines";
import type { ProxyNode } from "./render";

/** Tells the servers of nodes from those that an edited template has added. */
export type IsNodeServer = (backend: string, name: string) => boolean;

/** The settings of a section that matter to its servers. */
interface ProxyDefaults {
  /** The arguments of all `default-server` lines. */
  options: string[];
  balance: string;
  hashType: string;
}

export interface ServerLine {
  /** Address and port, as written. */
  endpoint: string;
  /** The inherited options, followed by the server's own. The last value of an option wins. */
  options: string[];
  backend: Pick<ProxyDefaults, "balance" | "hashType">;
  /** Whether an `.if` may affect these values. Only HAProxy can evaluate it. */
  isConditional: boolean;
}

const BUILT_IN: ProxyDefaults = { options: [], balance: "roundrobin", hashType: "map-based" };
const SERVER_KEYWORDS = ["balance", "default-server", "hash-type", "server"];

/** Splits a haproxy.cfg into the nodes' servers, by name, and all other lines. */
export function splitServerLines(text: string, isNodeServer: IsNodeServer) {
  const servers = new Map<string, ServerLine>();
  const rest: string[] = [];
  /** The `defaults` sections by name. The empty name stands for the last one. */
  const defaults = new Map<string, ProxyDefaults>();
  let section = { ...BUILT_IN };
  let backend = "";
  let openConditions = 0;
  let isConditional = false;

  for (const line of parseConfigLines(text)) {
    const [keyword, ...args] = line.words;
    if (keyword === ".if") openConditions++;
    if (keyword === ".endif") openConditions--;
    if (openConditions > 0 && (isSectionHeader(line) || SERVER_KEYWORDS.includes(keyword))) {
      isConditional = true;
    }

    if (isSectionHeader(line)) {
      const { kind, name, from } = parseHeader(line);
      const parent = kind === "defaults" && !from ? undefined : defaults.get(from ?? "");
      section = { ...(parent ?? BUILT_IN) };
      if (kind === "defaults") defaults.set(name, section).set("", section);
      backend = kind === "backend" ? name : "";
    }
    if (keyword === "default-server") section.options = [...section.options, ...args];
    if (keyword === "balance") section.balance = args[0] ?? BUILT_IN.balance;
    if (keyword === "hash-type") section.hashType = args[0];

    // A second server with a node's name is left to `haproxy -c`.
    if (keyword === "server" && isNodeServer(backend, args[0]) && !servers.has(args[0])) {
      const [name, endpoint = "", ...own] = args;
      const options = [...section.options, ...own];
      servers.set(name, { endpoint, options, backend: section, isConditional });
    } else {
      rest.push(line.text);
    }
  }
  return { servers, rest: rest.join("\n") };
}

/** The nodes in a haproxy.cfg; on a Swarm their addresses are host names. */
export function parseNodes(text: string, isNodeServer: IsNodeServer): ProxyNode[] {
  return [...splitServerLines(text, isNodeServer).servers].map(([name, { endpoint }]) => {
    const [address, port] = endpoint.split(":");
    return { name, address, port: Number(port) };
  });
}

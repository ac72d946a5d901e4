/** Discovers the nodes of a Swarm through Docker's DNS, so that they need no Serf agent. */
import { lookup, lookupService } from "node:dns/promises";
import { setTimeout as delay } from "node:timers/promises";
import type { Member } from "../../../lib/haproxy/protocol/control";
import type { Declaration } from "../../../lib/haproxy/protocol/declaration";
import { checkHealth } from "./checkHealth";

/** Network alias of all balancers and nodes; see lib/plan/containerSettings.ts. */
const MEMBERS_ALIAS = "members";
const POLL_EVERY_MS = 200;

/**
 * Parses a node's name from the reverse DNS name of its task, such as `x-s1.1.TASK.x-heig` with the prefix `x-`.
 * A balancer does not match, because its name has an engine id instead of the number.
 */
export function parseTaskName(name: string): string | undefined {
  return /^(.*)([a-z0-9-]+)\.\d+\.\w+\.\1heig$/.exec(name)?.[2];
}

/**
 * Tracks the nodes in Docker's DNS. A node is alive once it has passed its first health check, and has left once DNS no
 * longer lists it. A Swarm removes a task from DNS two seconds before it sends the stop signal.
 */
export class DnsNodes {
  private readonly nodes = new Map<string, Member>();
  private addresses = new Set<string>();

  /** @param onChange called when a node has arrived or left */
  constructor(
    private readonly declaration: Pick<Declaration, "settings" | "handMade">,
    private readonly onChange: () => void,
  ) {}

  get members(): Member[] {
    return [...this.nodes.values()];
  }

  /** Polls the DNS. Never returns. */
  async follow(): Promise<never> {
    for (; ; await delay(POLL_EVERY_MS)) {
      // The resolver of Node.js would cache the result for ten minutes, so this uses the system's.
      const records = await lookup(MEMBERS_ALIAS, { all: true, family: 4 }).catch(
        ignoreFailedLookup,
      );
      // If the lookup fails, the nodes stay as they are.
      if (records === undefined) continue;
      const before = this.addresses;
      this.addresses = new Set(records.map(({ address }) => address));
      for (const address of this.addresses) {
        if (!before.has(address)) void this.add(address);
      }
      for (const node of this.nodes.values()) {
        if (node.status === "left" || this.addresses.has(node.address)) continue;
        this.update({ ...node, status: "left" });
      }
    }
  }

  private async add(address: string): Promise<void> {
    const { settings, handMade } = this.declaration;
    const { port } = handMade;
    const entry = await lookupService(address, port).catch(ignoreFailedLookup);
    if (entry === undefined) {
      // The next poll then treats the address as new and retries.
      this.addresses.delete(address);
      return;
    }
    const name = parseTaskName(entry.hostname);
    if (name === undefined) return;
    while (await checkHealth({ name, address, port }, settings.health)) {
      if (!this.addresses.has(address)) return;
      await delay(POLL_EVERY_MS);
    }
    this.update({
      name,
      address,
      status: "alive",
      role: "backend",
      origin: "pulumi",
      hasAgent: false,
    });
  }

  private update(node: Member): void {
    this.nodes.set(node.name, node);
    this.onChange();
  }
}

/** Merges the members that Serf knows with the nodes whose state only DNS knows. */
export function joinMembers(gossip: readonly Member[], dns: readonly Member[]): Member[] {
  const isInGossip = ({ name, address }: Member) =>
    gossip.some(
      (member) => member.name === name && (member.status === "alive" || member.address === address),
    );
  return [...gossip, ...dns.filter((node) => !isInGossip(node))];
}

function ignoreFailedLookup(error: NodeJS.ErrnoException): undefined {
  if (error.syscall !== "getaddrinfo" && error.syscall !== "getnameinfo") throw error;
}

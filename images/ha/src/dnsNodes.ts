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

/** A container that DNS lists. It has a `member` if it belongs to a node and has passed its first health check. */
interface Task {
  member?: Member;
}

/**
 * Tracks the nodes in Docker's DNS. A node is alive while DNS lists one of its checked tasks. It has several tasks during
 * a release, and when its former machine returns. A Swarm removes a task from DNS two seconds before it sends the stop
 * signal.
 */
export class DnsNodes {
  /** By address. */
  private readonly tasks = new Map<string, Task>();
  /** The task of each node that has left last. A node that is merely unknown would get requests until its checks fail. */
  private readonly left = new Map<string, Member>();

  /** @param onChange called when a checked task has arrived or left */
  constructor(
    private readonly declaration: Pick<Declaration, "settings" | "handMade">,
    private readonly onChange: () => void,
  ) {}

  /** One member for each node. Any of its tasks will do, because HAProxy resolves the node's name itself. */
  get members(): Member[] {
    const nodes = new Map(this.left);
    for (const { member } of this.tasks.values()) {
      if (member) nodes.set(member.name, member);
    }
    return [...nodes.values()];
  }

  /** What DNS has listed last; undefined before the first successful lookup. */
  addresses?: string[];

  /** Polls the DNS. Never returns. */
  async follow(): Promise<never> {
    for (; ; await delay(POLL_EVERY_MS)) {
      // The resolver of Node.js would cache the result for ten minutes, so this uses the system's.
      const records = await lookup(MEMBERS_ALIAS, { all: true, family: 4 }).catch(
        ignoreFailedLookup,
      );
      // If the lookup fails, the nodes stay as they are.
      if (records === undefined) continue;
      const addresses = new Set(records.map(({ address }) => address));
      this.addresses = [...addresses];
      for (const address of addresses) {
        if (!this.tasks.has(address)) void this.add(address);
      }
      for (const address of this.tasks.keys()) {
        if (!addresses.has(address)) this.remove(address);
      }
    }
  }

  private async add(address: string): Promise<void> {
    const task: Task = {};
    this.tasks.set(address, task);
    // During a slow request, the task can leave, and another one can get its address.
    const isListed = () => this.tasks.get(address) === task;
    const { settings, handMade } = this.declaration;
    const { port } = handMade;
    const entry = await lookupService(address, port).catch(ignoreFailedLookup);
    if (entry === undefined) {
      // The next poll then treats the address as new and retries.
      if (isListed()) this.tasks.delete(address);
      return;
    }
    const name = parseTaskName(entry.hostname);
    if (name === undefined) return;
    while (await checkHealth({ name, address, port }, settings.health)) {
      await delay(POLL_EVERY_MS);
      if (!isListed()) return;
    }
    task.member = {
      name,
      address,
      status: "alive",
      role: "backend",
      origin: "pulumi",
      hasAgent: false,
    };
    this.onChange();
  }

  private remove(address: string): void {
    const { member } = this.tasks.get(address)!;
    this.tasks.delete(address);
    if (member === undefined) return;
    this.left.set(member.name, { ...member, status: "left" });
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

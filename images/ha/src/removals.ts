import type { Declaration } from "../../../lib/haproxy/protocol/declaration";
import {
  sendToMaster,
  readOldWorkers,
  readStickTable,
  serverOf,
  type OldWorker,
  type Worker,
} from "./haproxyProcess";
import { setState } from "./servers";
import { isInMaintenance } from "../../../lib/haproxy/serverStatus";

/** A number of connections for each node, by the node's name. */
export type Connections = Map<string, number>;

/** The open connections of a server. Streams are WebSockets and event streams, which never finish by themselves. */
export interface OpenConnections {
  requests: number;
  streams: number;
}

type Limits = Pick<Declaration, "drainTimeout" | "stopAfter">;

/** Time for a drained node to get its stop signal and close its streams itself. After that, HAProxy closes them. */
const STREAMS_END_WITHIN_MS = 1000;

/**
 * Decides whether the drain of a server with open connections continues.
 *
 * @param seconds time since the server stopped getting new requests
 */
export function decideDrain(
  { requests }: OpenConnections,
  seconds: number,
  { drainTimeout, stopAfter = drainTimeout }: Limits,
): "wait" | "end streams" | "cut" {
  if (requests > 0) return seconds >= drainTimeout ? "cut" : "wait";
  return seconds >= Math.min(stopAfter, drainTimeout) ? "end streams" : "wait";
}

/**
 * Removes the servers of nodes that are gone. They get no new requests, and disappear after their last connection.
 *
 * After a reload, an old worker keeps its open connections and the servers of its own haproxy.cfg. Old workers are
 * therefore updated too. Otherwise, they would send the next request on such a connection to a removed node.
 */
export class Removals {
  /** For each removed server with connections: when its drain began, and when HAProxy closes them. Timestamps, ms. */
  private readonly drains = new Map<string, { since: number; closeAt?: number }>();
  /** The connections for which a drain still waits. */
  open: Connections = new Map();
  /** The requests that were still open after `drainTimeout`. The caller clears this map. */
  readonly cutRequests: Connections = new Map();
  /** The streams that were open at the end of a drain. The caller clears this map. */
  readonly endedStreams: Connections = new Map();

  /** Whether {@link proceed} has to be called again soon. */
  get isBusy(): boolean {
    return this.drains.size > 0;
  }

  /**
   * Advances all drains by one step.
   *
   * @param wanted names of the servers in haproxy.cfg
   */
  async proceed(
    current: Worker,
    wanted: ReadonlySet<string>,
    { settings, ...limits }: Limits & Pick<Declaration, "settings">,
  ): Promise<void> {
    const oldWorkers = await readOldWorkers();
    const removed = [{ prefix: "@1", servers: current.servers }, ...oldWorkers].flatMap(
      ({ prefix, servers }) =>
        servers.filter(({ name }) => !wanted.has(name)).map((server) => ({ ...server, prefix })),
    );
    const busy = removed.filter(({ sessions }) => sessions > 0);
    this.advance(await countOpen(busy), limits);
    const isOverdue = (name: string) => Date.now() >= (this.drains.get(name)!.closeAt ?? Infinity);

    const commands = [
      ...oldWorkers.flatMap((worker) => alignWithCurrent(worker, current, wanted)),
      ...busy
        .filter(({ name }) => isOverdue(name))
        .map(({ name, prefix }) => `${prefix} shutdown sessions server ${serverOf(name)}`),
      // HAProxy cannot delete a server with a host name. It stays without requests until the next reload.
      ...removed
        .filter(({ prefix, sessions }) => prefix === "@1" && sessions === 0 && !settings.byName)
        .map(({ name }) => `@1 del server ${serverOf(name)}`),
    ];
    // An old worker can exit at any time, and a server can get a new connection. The next step retries what failed.
    for (const command of commands) await sendToMaster([command]).catch(() => undefined);
  }

  private advance(servers: Map<string, OpenConnections>, limits: Limits): void {
    const now = Date.now();
    for (const name of this.drains.keys()) if (!servers.has(name)) this.drains.delete(name);
    this.open = new Map();
    for (const [name, open] of servers) {
      const drain = this.drains.get(name) ?? { since: now };
      this.drains.set(name, drain);
      if (drain.closeAt !== undefined) continue;
      const decision = decideDrain(open, (now - drain.since) / 1000, limits);
      if (decision === "wait") {
        this.open.set(name, open.requests + open.streams);
        continue;
      }
      drain.closeAt = decision === "cut" ? now : now + STREAMS_END_WITHIN_MS;
      if (open.requests > 0) this.cutRequests.set(name, open.requests);
      if (open.streams > 0) this.endedStreams.set(name, open.streams);
    }
  }
}

/**
 * Sums the open connections of each server over all workers. The streams are read after the sessions, so a stream that
 * closes between the two readings counts as a request, and a request never counts as a stream.
 */
async function countOpen(servers: { name: string; prefix: string; sessions: number }[]) {
  const open = new Map<string, OpenConnections>();
  for (const worker of new Set(servers.map(({ prefix }) => prefix))) {
    const table = await readStickTable("rollout-streams", worker);
    for (const { name, sessions } of servers.filter(({ prefix }) => prefix === worker)) {
      const counted = table.find(({ key }) => key === name)?.counters.conn_cur ?? 0;
      const streams = Math.min(counted, sessions);
      const sum = open.get(name) ?? { requests: 0, streams: 0 };
      open.set(name, {
        requests: sum.requests + sessions - streams,
        streams: sum.streams + streams,
      });
    }
  }
  return open;
}

/** Builds the commands that make an old worker use only the servers that the current worker uses. */
function alignWithCurrent(
  { prefix, servers }: OldWorker,
  current: Worker,
  wanted: ReadonlySet<string>,
): string[] {
  const isUsed = (name: string) =>
    wanted.has(name) &&
    current.servers.some((server) => server.name === name && !isInMaintenance(server));
  return servers
    .filter((server) => isInMaintenance(server) === isUsed(server.name))
    .map(({ name }) => `${prefix} ${setState(name, isUsed(name) ? "ready" : "maint")}`);
}

import type { Declaration } from "../../../lib/haproxy/protocol/declaration";
import { CURRENT_WORKER, sendCommands, tolerate } from "./haproxyCli";
import { readSessions, readStreams, serverOf, type Worker } from "./haproxyProcess";
import { readOldWorkers } from "./oldWorkers";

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
 * The connections of old workers count too; see oldWorkers.ts.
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
    const removed = [{ prefix: CURRENT_WORKER, servers: current.servers }, ...oldWorkers].flatMap(
      ({ prefix, servers }) =>
        servers.filter(({ name }) => !wanted.has(name)).map((server) => ({ ...server, prefix })),
    );
    const busy = removed.filter(({ sessions }) => sessions > 0);
    this.advance(await countOpen(busy), limits);
    const isOverdue = (name: string) => Date.now() >= (this.drains.get(name)!.closeAt ?? Infinity);

    for (const { name, prefix } of busy) {
      if (isOverdue(name)) await closeSessions(name, prefix).catch(tolerate("unavailable"));
    }
    // HAProxy cannot delete a server with a host name. It stays without requests until the next reload.
    if (settings.byName) return;
    for (const { name, prefix, sessions } of removed) {
      if (prefix !== CURRENT_WORKER || sessions > 0) continue;
      // The server can still have idle connections. The next step tries again.
      await sendCommands([`del server ${serverOf(name)}`]).catch(
        tolerate("unavailable", "gone", "in use"),
      );
    }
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
    const counted = await readStreams(worker);
    for (const { name, sessions } of servers.filter(({ prefix }) => prefix === worker)) {
      const streams = Math.min(counted.get(name) ?? 0, sessions);
      const sum = open.get(name) ?? { requests: 0, streams: 0 };
      open.set(name, {
        requests: sum.requests + sessions - streams,
        streams: sum.streams + streams,
      });
    }
  }
  return open;
}

export async function closeSessions(node: string, prefix: string): Promise<void> {
  if (prefix === CURRENT_WORKER) {
    await sendCommands([`shutdown sessions server ${serverOf(node)}`]);
    return;
  }
  // An old worker refuses every command that names a server.
  for (const { id, server } of await readSessions(prefix)) {
    if (server === node)
      await sendCommands([`shutdown session ${id}`], prefix).catch(tolerate("gone"));
  }
}

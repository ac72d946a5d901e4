import type { Declaration } from "../../../lib/haproxy/protocol/declaration";
import {
  askMaster,
  readOldWorkers,
  readStickTable,
  serverOf,
  type OldWorker,
  type Worker,
} from "./haproxyProcess";
import { setState } from "./servers";

/** A number of connections for each node, by the node's name. */
export type Connections = Map<string, number>;

/** What is open on a server. Streams are WebSockets and event streams, which never finish by themselves. */
export interface Open {
  requests: number;
  streams: number;
}

type Limits = Pick<Declaration, "drainTimeout" | "stopAfter">;

/** Time in which a drained node can get its stop signal and end its streams itself. Then HAProxy closes them. */
const STREAMS_END_WITHIN_MS = 1000;

/**
 * Decides whether the drain of a server with open connections continues.
 *
 * @param seconds since the server has had its last new request
 */
export function decideDrain(
  { requests }: Open,
  seconds: number,
  { drainTimeout, stopAfter = drainTimeout }: Limits,
): "wait" | "end streams" | "cut" {
  if (requests > 0) return seconds >= drainTimeout ? "cut" : "wait";
  return seconds >= Math.min(stopAfter, drainTimeout) ? "end streams" : "wait";
}

/**
 * Removes the servers of nodes that are gone. They get no new requests, and disappear after their last connection.
 *
 * A reload leaves an old worker with the connections that were open, and this worker keeps the servers of its own
 * haproxy.cfg. Without these commands it would send the next request of such a connection to a removed node.
 */
export class Removals {
  /** For each removed server with connections: when its drain began, and when HAProxy closes them. Clock times, ms. */
  private readonly drains = new Map<string, { since: number; closeAt?: number }>();
  /** The connections for which a drain still waits. */
  open: Connections = new Map();
  /** The requests that were still open after `drainTimeout`. The reader empties it. */
  readonly cutRequests: Connections = new Map();
  /** The streams that were open at the end of a drain. The reader empties it. */
  readonly endedStreams: Connections = new Map();

  /** Whether {@link proceed} has to be called again soon. */
  get isBusy(): boolean {
    return this.drains.size > 0;
  }

  /** Takes the next step. @param wanted names of the servers in haproxy.cfg */
  async proceed(
    current: Worker,
    wanted: ReadonlySet<string>,
    { settings, ...limits }: Limits & Pick<Declaration, "settings">,
  ): Promise<void> {
    const old = await readOldWorkers();
    const removed = [{ prefix: "@1", servers: current.servers }, ...old].flatMap(
      ({ prefix, servers }) =>
        servers.filter(({ name }) => !wanted.has(name)).map((server) => ({ ...server, prefix })),
    );
    const busy = removed.filter(({ sessions }) => sessions > 0);
    this.advance(await countOpen(busy), limits);
    const isOverdue = (name: string) => Date.now() >= (this.drains.get(name)!.closeAt ?? Infinity);

    const commands = [
      ...old.flatMap((worker) => alignWithCurrent(worker, current, wanted)),
      ...busy
        .filter(({ name }) => isOverdue(name))
        .map(({ name, prefix }) => `${prefix} shutdown sessions server ${serverOf(name)}`),
      // HAProxy cannot delete a server with a host name. It stays without requests until the next reload.
      ...removed
        .filter(({ prefix, sessions }) => prefix === "@1" && sessions === 0 && !settings.byName)
        .map(({ name }) => `@1 del server ${serverOf(name)}`),
    ];
    // An old worker can end at any time, and a server can have got a connection. The next step repeats what failed.
    for (const command of commands) await askMaster([command]).catch(() => undefined);
  }

  private advance(servers: Map<string, Open>, limits: Limits): void {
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
 * Adds up what is open on each server in all workers. The streams are read after the sessions, so a stream that ends
 * between the two readings counts as a request, and a request never counts as a stream.
 */
async function countOpen(servers: { name: string; prefix: string; sessions: number }[]) {
  const open = new Map<string, Open>();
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

/** Commands after which an old worker sends requests only to the servers that the current one uses. */
function alignWithCurrent(
  { prefix, servers }: OldWorker,
  current: Worker,
  wanted: ReadonlySet<string>,
): string[] {
  const isUsed = (name: string) =>
    wanted.has(name) &&
    current.servers.some((it) => it.name === name && !it.status.startsWith("MAINT"));
  return servers
    .filter(({ name, status }) => status.startsWith("MAINT") === isUsed(name))
    .map(({ name }) => `${prefix} ${setState(name, isUsed(name) ? "ready" : "maint")}`);
}

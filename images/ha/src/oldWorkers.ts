/**
 * After a reload, the old worker keeps its connections, and serves one more request on each idle one. It refuses every
 * change of its servers, so it sends that request to the nodes that it had at the reload.
 */
import { poll } from "../../../lib/engine/poll";
import { isInMaintenance } from "../../../lib/haproxy/serverStatus";
import { CURRENT_WORKER, MASTER, sendCommands, tolerate } from "./haproxyCli";
import {
  FRONTEND,
  parseFrontend,
  parseServers,
  readSessions,
  SHOW_FRONTENDS,
  SHOW_SERVERS,
  type BusyServer,
} from "./haproxyProcess";

const POLL_MS = 250;
/** A little more than `timeout http-keep-alive` in lib/haproxy/parts/defaults.hbs. */
const IDLE_FOR_S = 85;

export interface OldWorker {
  /** Directs a command of the master CLI to this worker. */
  prefix: string;
  servers: BusyServer[];
  /** Of visitors, with or without a request. The other frontends close their idle connections at the reload. */
  connections: number;
}

/** The prefixes of the current worker and of the old ones. If the master has exited, so have the workers. */
export async function listWorkers(): Promise<string[]> {
  const [processes = ""] =
    (await sendCommands(["show proc"], MASTER).catch(tolerate("unavailable"))) ?? [];
  const [, old = ""] = /^# old workers\n((?:\d.*\n?)*)/m.exec(processes) ?? [];
  return [CURRENT_WORKER, ...[...old.matchAll(/^\d+/gm)].map(([pid]) => `@!${pid}`)];
}

export async function readOldWorkers(): Promise<OldWorker[]> {
  const [, ...prefixes] = await listWorkers();
  const workers: OldWorker[] = [];
  for (const prefix of prefixes) {
    const stats = await sendCommands([SHOW_SERVERS, SHOW_FRONTENDS], prefix).catch(
      tolerate("unavailable"),
    );
    if (!stats) continue;
    const connections = parseFrontend(stats[1])?.sessions ?? 0;
    workers.push({ prefix, servers: parseServers(stats[0]), connections });
  }
  return workers;
}

/** Counts the idle connections whose next request an old worker could send to one of these nodes. */
export async function countIdle(nodes: readonly string[]): Promise<number> {
  let idle = 0;
  for (const { connections, prefix, servers } of await readOldWorkers()) {
    if (!servers.some((server) => nodes.includes(server.name) && !isInMaintenance(server)))
      continue;
    const sessions = (await readSessions(prefix)).filter(({ frontend }) => frontend === FRONTEND);
    // With HTTP/2, a connection has several sessions.
    idle += Math.max(0, connections - new Set(sessions.map(({ client }) => client)).size);
  }
  return idle;
}

/**
 * Waits until no old worker can send a new request to these nodes. Without a recent reload, there is no wait.
 *
 * @returns a warning if idle connections remain
 */
export async function waitForIdleConnections(
  nodes: readonly string[],
  {
    onProgress,
    signal,
  }: { onProgress: (line: string, nodes: string[]) => void; signal: AbortSignal },
): Promise<string[]> {
  if ((await countIdle(nodes)) === 0) return [];
  onProgress(
    `the balancer waits at most ${IDLE_FOR_S} s for idle connections from before its last reload`,
    [],
  );
  const options = { everyMs: POLL_MS, withinMs: 1000 * IDLE_FOR_S, signal };
  const idle = await poll(
    () => countIdle(nodes),
    (count) => count === 0,
    options,
  );
  if (idle === 0) return [];
  return [
    `idle connections from before the last reload can lose their next request: ${idle}; ` +
      "with a longer `timeout http-keep-alive`, wait that long between a reload and the next update",
  ];
}

/** Tells nodes that are too busy for any health check from nodes that the spare balancer's check has blocked. */
import { poll } from "../../lib/engine/poll";
import { healthOf } from "../../lib/haproxy/render";
import type { ProxySettings } from "../../lib/haproxy/proxySettings";
import { isServing, type ServerStatus } from "../../lib/haproxy/serverStatus";
import type { Context } from "../../lib/provider/resourceType";
import { readServers } from "./run";

const POLL_MS = 200;

/**
 * Watches the running balancer after the spare one is gone. A blocked node then either recovers, or stays stuck. Only a
 * busy one keeps timing out while it completes requests.
 *
 * @param names the nodes whose checks have timed out in the spare balancer
 */
export async function areBusy(
  names: string[],
  running: string,
  settings: ProxySettings,
  context: Context,
): Promise<boolean> {
  const watched = names.map((name) => new BusyWatch(name));
  const read = async () => {
    const servers = await readServers(running, context);
    for (const node of watched) node.observe(servers?.find(({ name }) => name === node.name));
    return watched.some(({ hasRecovered }) => hasRecovered);
  };
  // The check that is under way began beside the spare balancer, so only the next one counts.
  const durations = names.map((name) => {
    const { intervalMs = 0, timeoutMs = 0 } = healthOf(settings, name);
    return intervalMs + 2 * timeoutMs;
  });
  const limits = { everyMs: POLL_MS, withinMs: Math.max(...durations), signal: context.signal };
  return !(await poll(read, Boolean, limits)) && watched.every(({ hasResponded }) => hasResponded);
}

/** Waits until the running balancer has these nodes in rotation again. @returns false after the timeout */
export function awaitRecovery(
  names: string[],
  running: string,
  context: Context,
): Promise<boolean> {
  const haveRecovered = async () => {
    const servers = await readServers(running, context);
    return names.every((name) => isServing(servers?.find((server) => server.name === name)));
  };
  const { signal, timeoutSeconds } = context;
  return poll(haveRecovered, Boolean, {
    everyMs: POLL_MS,
    withinMs: 1000 * timeoutSeconds,
    signal,
  });
}

class BusyWatch {
  hasRecovered = false;
  hasResponded = false;
  private responses?: number;

  constructor(readonly name: string) {}

  /** @param server undefined while the balancer reloads */
  observe(server?: ServerStatus): void {
    if (!server) return;
    this.hasRecovered ||= !server.check.endsWith("TOUT");
    this.hasResponded ||= (server.successes ?? 0) > (this.responses ?? Infinity);
    this.responses = server.successes;
  }
}

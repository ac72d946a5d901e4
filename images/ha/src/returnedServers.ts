/**
 * A server that returns from maintenance is DOWN until its next health check. If its last check has passed, HAProxy
 * sends the next one only after a whole interval, so the configurator checks the node instead.
 */
import type { ServerStatus } from "../../../lib/haproxy/serverStatus";
import type { ProxySettings } from "../../../lib/haproxy/proxySettings";
import { healthOf } from "../../../lib/haproxy/render";
import { checkHealth } from "./checkHealth";
import { markHealthy } from "./servers";

/** Names of the servers whose check is in flight. */
const checking = new Set<string>();

export const hasReturned = ({ check, status }: ServerStatus) =>
  status === "DOWN" && check === "L7OK";

/** Starts the checks, and does not wait for them. The next call repeats a check that has failed. */
export function checkReturned(servers: readonly ServerStatus[], settings: ProxySettings): void {
  for (const server of servers.filter(hasReturned)) {
    const { name } = server;
    if (checking.has(name)) continue;
    checking.add(name);
    void checkHealth(server, healthOf(settings, name))
      .then((failure) => (failure ? undefined : markHealthy([name])))
      .catch(({ message }: Error) => console.error(message))
      .finally(() => checking.delete(name));
  }
}

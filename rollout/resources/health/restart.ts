/** Starts or restarts the containers that an update finds stopped or failing, although their inputs are unchanged. */
import { setTimeout as delay } from "node:timers/promises";
import { connectDocker } from "../../../lib/engine/connect";
import { STOPPED_STATES } from "../../../lib/engine/containerState";
import { restartContainer, startAgain } from "../../../lib/engine/lifecycle";
import { callConfigurator } from "../../../lib/haproxy/client";
import { isManuallyDisabled, isUp, mayBeBusy } from "../../../lib/haproxy/serverStatus";
import { toWarnOptions, type Context } from "../../../lib/provider/resourceType";
import { formatRestart, formatStarted } from "./restartLines";

const POLL_INTERVAL_MS = 1000;
/** Many applications need a moment to reconnect to their database. */
const FAILING_FOR_S = 3;
/** After this time the next node restarts, even if the previous one does not serve yet. */
const RECOVERY_TIMEOUT_MS = 10_000;

type Log = Pick<Context, "log">;

/**
 * Starts the containers that are stopped or paused.
 *
 * @param containers container names or ids, by node name
 */
export async function startStopped(containers: Record<string, string>, { log }: Log) {
  const start = async ([name, containerName]: [string, string]) => {
    const container = connectDocker().getContainer(containerName);
    const { State } = await container.inspect();
    if (State.Running && !State.Paused) return;
    if (State.Paused) await container.unpause();
    else await startAgain(container, toWarnOptions({ log }));
    log("info", formatStarted(name, State.Status));
  };
  await Promise.all(Object.entries(containers).map(start));
}

/**
 * Until the signal aborts, restarts the nodes that used to serve and are failing now, each at most once. Programs such
 * as nginx resolve the address of another service only at startup. The nodes restart one at a time, and a node that
 * may only be busy does not restart.
 *
 * @param balancer id of the balancer's container
 * @param nodes container ids by node name
 * @param restarting contains the id of a container while it restarts
 */
export async function restartFailing(
  balancer: string,
  nodes: Record<string, string>,
  restarting: Set<string>,
  signal: AbortSignal,
  { log }: Log,
): Promise<void> {
  const candidates = new Map(Object.entries(nodes));
  let restarted = { name: "", until: 0 };
  while (candidates.size > 0) {
    await delay(POLL_INTERVAL_MS, undefined, { signal });
    const outcome = await callConfigurator(balancer, { do: "cluster" }, { signal });
    const cluster = "done" in outcome ? outcome.cluster : undefined;
    const servers = cluster?.servers ?? [];
    const hasRecovered = servers.some((server) => server.name === restarted.name && isUp(server));
    if (!hasRecovered && Date.now() < restarted.until) continue;
    const failing = servers.filter(
      (server) => !isUp(server) && !isManuallyDisabled(server) && !mayBeBusy(server, cluster!),
    );
    for (const { name, unchangedFor } of failing) {
      if (!candidates.has(name) || unchangedFor < FAILING_FOR_S) continue;
      const container = connectDocker().getContainer(candidates.get(name)!);
      const { State } = await container.inspect();
      // The container was stopped on purpose. `startStopped` starts it if the update may do that.
      if (STOPPED_STATES.includes(State.Status)) continue;
      const age = (Date.now() - Date.parse(State.StartedAt)) / 1000;
      // Skip a node that has started since it began to fail, unless it is in a crash loop: Docker's restart delay grows
      // with each crash.
      if (!State.Restarting && age < unchangedFor + 1) continue;
      candidates.delete(name);
      log("info", formatRestart(name));
      restarting.add(container.id);
      await restartContainer(container, toWarnOptions({ log })).finally(() =>
        restarting.delete(container.id),
      );
      restarted = { name, until: Date.now() + RECOVERY_TIMEOUT_MS };
      break;
    }
  }
}

/** Brings back what an update finds in a bad state, although nothing has changed for it. */
import { setTimeout as delay } from "node:timers/promises";
import { connectDocker } from "../../lib/engine/connect";
import { STOPPED_STATES } from "../../lib/engine/containerState";
import { restartContainer, startAgain } from "../../lib/engine/lifecycle";
import { askConfigurator } from "../../lib/haproxy/client";
import { isHeld } from "../../lib/haproxy/protocol/control";
import { warnIn, type Context } from "../../plugins/resourceType";

const LOOK_EVERY_MS = 1000;
/** Many applications need a moment until they have a new connection to their database. */
const FAILING_FOR_S = 3;
/** Time after which the next node restarts, although the last one does not serve yet. */
const BACK_WITHIN_MS = 10_000;

type Log = Pick<Context, "log">;

/** Starts the containers that do not run. @param containers their names or ids on the engine, by their names in the lab */
export async function startStopped(containers: Record<string, string>, { log }: Log) {
  const start = async ([name, containerName]: [string, string]) => {
    const container = connectDocker().getContainer(containerName);
    const { State } = await container.inspect();
    if (State.Running && !State.Paused) return;
    await (State.Paused ? container.unpause() : startAgain(container, warnIn({ log })));
    log("info", `started ${name}, which was ${State.Status}`);
  };
  await Promise.all(Object.entries(containers).map(start));
}

/**
 * Restarts each node once that has served and fails now, until the signal aborts. Programs such as nginx look up the address of
 * another service only when they start. The nodes restart one after the other, because a busy machine can also be the reason.
 *
 * @param balancer id of its container
 * @param nodes ids of the containers by node name
 * @param restarting contains the id of a container while it restarts
 */
export async function restartFailing(
  balancer: string,
  nodes: Record<string, string>,
  restarting: Set<string>,
  signal: AbortSignal,
  { log }: Log,
): Promise<void> {
  const left = new Map(Object.entries(nodes));
  let restarted = { name: "", until: 0 };
  while (left.size > 0) {
    await delay(LOOK_EVERY_MS, undefined, { signal });
    const outcome = await askConfigurator(balancer, { do: "cluster" }, { signal });
    const servers = ("done" in outcome && outcome.cluster?.servers) || [];
    const isUp = ({ status }: (typeof servers)[number]) => status.startsWith("UP");
    const isBack = servers.some((server) => server.name === restarted.name && isUp(server));
    if (!isBack && Date.now() < restarted.until) continue;
    for (const { name, unchangedFor } of servers.filter(
      (server) => !isUp(server) && !isHeld(server),
    )) {
      if (!left.has(name) || unchangedFor < FAILING_FOR_S) continue;
      const container = connectDocker().getContainer(left.get(name)!);
      const { State } = await container.inspect();
      // Somebody has stopped it. `startStopped` starts it if the update may do that.
      if (STOPPED_STATES.includes(State.Status)) continue;
      const age = (Date.now() - Date.parse(State.StartedAt)) / 1000;
      // Docker waits longer and longer before it starts a container again that keeps ending.
      if (!State.Restarting && age < unchangedFor + 1) continue;
      left.delete(name);
      log("info", `restarts ${name}, because it does not answer any more`);
      restarting.add(container.id);
      await restartContainer(container, warnIn({ log })).finally(() =>
        restarting.delete(container.id),
      );
      restarted = { name, until: Date.now() + BACK_WITHIN_MS };
      break;
    }
  }
}

/** Restarts the containers of a service that Docker Compose runs, as `docker compose restart` does. */
import { findHooks } from "../../hosting/compose/nodeModel";
import type { Replica } from "../../hosting/compose/replicas";
import type { Project } from "../../hosting/release/project";
import { connectDocker } from "../../lib/engine/connect";
import { restartContainer } from "../../lib/engine/lifecycle";
import { formatLog, readLastRun } from "../../lib/engine/logs";
import { poll } from "../../lib/engine/poll";

/** A program that cannot read its configuration exits within this time. */
const WATCH_MS = 2000;

/**
 * @param awaitsHealth whether to wait for the service's `healthcheck`, because its dependents restart next
 * @throws Error with the end of the log, if a container exits at once or becomes unhealthy
 */
export async function restartService(
  { Id, Name, service }: Replica,
  { model, roles }: Project,
  { awaitsHealth, signal }: { awaitsHealth: boolean; signal: AbortSignal },
): Promise<void> {
  const container = connectDocker().getContainer(Id);
  const name = Name.slice(1);
  const warn = (message: string) => console.log(`warning: ${message}`);
  const startedAt = Date.now();
  await restartContainer(container, { hooks: findHooks(model.services[service]), warn });
  const seconds = (Date.now() - startedAt) / 1000;

  const watchUntil = Date.now() + WATCH_MS;
  const observe = async () => {
    const { RestartCount, State } = await container.inspect();
    const health = roles[service].ignoresHealth ? undefined : State.Health?.Status;
    // A manual restart resets the count.
    if (RestartCount > 0 || State.Status !== "running") return "has exited";
    if (health === "unhealthy") return "is unhealthy";
    const isPending = health === "starting" && awaitsHealth;
    return isPending || (health !== "healthy" && Date.now() < watchUntil) ? "starts" : "runs";
  };
  const options = { everyMs: 100, withinMs: Infinity, signal };
  const result = await poll(observe, (seen) => seen !== "starts", options);
  if (result !== "runs") {
    const log = formatLog(name, await readLastRun(container));
    throw new Error([`${name} ${result} after its restart.`, ...log].join("\n"));
  }
  console.log(`✓ ${name} restarted (${seconds.toFixed(1)} s)`);
}

/** Removes services, a few at a time. */
import { connectDocker } from "../../lib/engine/connect";
import { SERVICE_LABEL } from "../../lib/engine/labels";
import { poll } from "../../lib/engine/poll";
import { hasRunningTask } from "../tasks";

/**
 * Nothing drains a node on a Swarm, and a busy balancer can learn too late that it has left. Each node that stops can
 * then cost a request one retry, of which lib/haproxy/parts/retries.hbs allows this many.
 */
const MAX_REMOVALS = 3;

/** Time in which a Swarm removes the container of a task that has exited. */
const REMOVAL_MS = 10_000;
const POLL_INTERVAL_MS = 250;

/** The removals in progress. They never reject. */
const removals = new Set<Promise<unknown>>();

/** @param graceMs the time that the service's tasks get to stop */
export async function removeService(
  id: string,
  graceMs: number,
  signal: AbortSignal,
): Promise<void> {
  while (removals.size >= MAX_REMOVALS) await Promise.race(removals);
  signal.throwIfAborted();
  const removal = removeAndWait(id, graceMs);
  const settled: Promise<unknown> = Promise.allSettled([removal]).then(() =>
    removals.delete(settled),
  );
  removals.add(settled);
  await removal;
}

async function removeAndWait(id: string, graceMs: number): Promise<void> {
  const docker = connectDocker();
  await docker.getService(id).remove();
  // The tasks keep their ports until they exit, and their image until the Swarm has removed their containers.
  const filters = { label: [`${SERVICE_LABEL}=${id}`] };
  const isGone = async () => {
    const localContainers = await docker.listContainers({ all: true, filters });
    return localContainers.length === 0 && !(await hasRunningTask(id));
  };
  await poll(isGone, Boolean, { everyMs: POLL_INTERVAL_MS, withinMs: graceMs + REMOVAL_MS });
}

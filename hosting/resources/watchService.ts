/** Decides whether a container that an update has started keeps failing. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { poll } from "../../lib/engine/poll";
import { findCrash, isUnhealthy } from "../compose/crashes";

type Info = Docker.ContainerInspectInfo;

export const WATCH_SECONDS = 15;

const UNHEALTHY = "is unhealthy";

/** @returns the end of a sentence about the container; undefined if nothing is wrong */
export async function findFault(info: Info): Promise<string | undefined> {
  const crash = await findCrash(info);
  if (crash) return `has exited with code ${crash.exitCode}`;
  return isUnhealthy(info) ? UNHEALTHY : undefined;
}

/**
 * Like {@link findFault}, but forgives a fault that is over. A worker starts before the new nodes, and may fail until
 * they have migrated the database.
 */
export async function confirmFault(info: Info, signal: AbortSignal): Promise<string | undefined> {
  if (info.State.Status === "exited") return findFault(info);
  const container = connectDocker().getContainer(info.Id);
  // Docker can wait a minute before its next attempt. A manual restart also resets the count.
  if (info.State.Restarting) await container.restart({ t: 0 });
  const restarts = info.State.Restarting ? 0 : info.RestartCount;

  const findNextCrash = async () => {
    const now = await container.inspect();
    return now.RestartCount > restarts || !now.State.Running ? findCrash(now) : undefined;
  };
  const options = { everyMs: 250, withinMs: WATCH_SECONDS * 1000, signal };
  const crash = await poll(findNextCrash, Boolean, options);
  if (crash) return `keeps crashing with exit code ${crash.exitCode}`;
  return isUnhealthy(await container.inspect()) ? UNHEALTHY : undefined;
}

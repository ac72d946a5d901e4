/** Finds out whether the container of a service has crashed. Docker's status does not show that once it has restarted. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { ignoreEngineError } from "../../lib/engine/errors";
import { readLastExitCode } from "../../lib/engine/exitCode";

export interface Crash {
  exitCode: number;
  /** Clock time, ms. */
  at: number;
}

/** A container that has run for this long has recovered from its crash. */
const RECOVERED_AFTER_MS = 5 * 60_000;

export const isHealthy = ({ State }: Docker.ContainerInspectInfo): boolean =>
  State.Status === "running" && State.Health?.Status === "healthy";

export const isUnhealthy = ({ State }: Docker.ContainerInspectInfo): boolean =>
  State.Status === "running" && State.Health?.Status === "unhealthy";

/** @returns the container's last exit, if that was with an error, and the container has not recovered */
export async function findCrash(info: Docker.ContainerInspectInfo): Promise<Crash | undefined> {
  const { ExitCode, FinishedAt, Status } = info.State;
  const at = Date.parse(FinishedAt);
  // A manual start resets the count.
  const hasJustRestarted =
    Status === "running" && info.RestartCount > 0 && Date.now() < at + RECOVERED_AFTER_MS;
  const exitCode = hasJustRestarted ? await readLastExitCode(info) : ExitCode;
  return exitCode ? { exitCode, at } : undefined;
}

/**
 * The crash of a container that runs again.
 *
 * @param status Docker's text, such as `Up 3 seconds`, which saves inspecting the containers that have run for hours
 * @param since clock time, ms
 */
export async function findCrashSince(id: string, status: string, since = 0) {
  if (!/^Up .*(second|minute)/.test(status)) return undefined;
  const inspected = connectDocker().getContainer(id).inspect();
  const crash = await inspected.then(findCrash).catch(ignoreEngineError);
  return crash && crash.at > since ? crash : undefined;
}

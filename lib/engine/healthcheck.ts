/** Runs a container's `healthcheck` as Docker does, but at once instead of at Docker's interval. */
import type Docker from "dockerode";
import { connectDocker } from "./connect";
import { ignoreEngineError } from "./errors";
import { runInContainer } from "./exec";

const NANOSECONDS_PER_MS = 1e6;
const DEFAULT_TIMEOUT_MS = 30_000;
const DEFAULT_SHELL = ["/bin/sh", "-c"];

export interface Healthcheck {
  /** Can contain secrets. */
  command: string[];
  timeoutMs: number;
  startPeriodMs: number;
}

/** The container has the values of the compose file, and those of the image for the rest. */
export function readHealthcheck({ Config }: Docker.ContainerInspectInfo): Healthcheck | undefined {
  const { StartPeriod = 0, Test = [], Timeout = 0 } = Config.Healthcheck ?? {};
  const [kind, ...words] = Test;
  if (kind !== "CMD" && kind !== "CMD-SHELL") return undefined;
  const shell = (Config as { Shell?: string[] | null }).Shell ?? DEFAULT_SHELL;
  return {
    command: kind === "CMD" ? words : [...shell, ...words],
    timeoutMs: Math.ceil(Timeout / NANOSECONDS_PER_MS) || DEFAULT_TIMEOUT_MS,
    startPeriodMs: StartPeriod / NANOSECONDS_PER_MS,
  };
}

export interface HealthcheckFailure {
  /** Such as `exit code 1`. */
  result: string;
  output: string;
}

/** @returns undefined if the test passes */
export async function runHealthcheck(
  id: string,
  { command, timeoutMs }: Healthcheck,
  signal: AbortSignal,
): Promise<HealthcheckFailure | undefined> {
  const timeout = AbortSignal.timeout(timeoutMs);
  try {
    const container = connectDocker().getContainer(id);
    const options = { signal: AbortSignal.any([signal, timeout]) };
    const { exitCode, stderr, stdout } = await runInContainer(container, command, options);
    return exitCode === 0
      ? undefined
      : { result: `exit code ${exitCode}`, output: stdout + stderr };
  } catch (error) {
    signal.throwIfAborted();
    if (timeout.aborted) return { result: `no result within ${timeoutMs / 1000} s`, output: "" };
    // The container may be restarting.
    ignoreEngineError(error);
    return { result: "it could not be started", output: (error as Error).message };
  }
}

/**
 * Starts and stops existing containers, with the hooks of their compose file.
 *
 * Docker Compose runs only the hooks of the model that it is given. A container that an update stops or restores needs
 * the hooks of an earlier version, so each node stores its hooks in a label.
 */
import type Docker from "dockerode";
import { runInContainer } from "./exec";
import { HOOKS_LABEL } from "./labels";
import { findLostMount } from "./mounts";

/** A command that runs in a container, as in Compose's model. */
export interface Hook {
  command: string[];
  user?: string;
  privileged?: boolean;
  working_dir?: string;
  environment?: Record<string, string | null>;
}

export interface Hooks {
  post_start?: Hook[];
  pre_stop?: Hook[];
}

export interface LifecycleOptions {
  /** By default, the hooks in the container's label. */
  hooks?: Hooks;
  /** Called if a hook fails. The container starts or stops anyway, because a recovery depends on that. */
  warn?: (message: string) => void;
}

/** Docker's documented default. Without an explicit value, Docker Desktop gives a container only 1 s. */
export const DEFAULT_GRACE_SECONDS = 10;

/** Timeout for the hooks of one start or stop, unless the container's grace period is longer. */
const HOOKS_TIMEOUT_S = 60;

/**
 * @throws if the container would lack files: its project folder is gone, or Docker Compose has never started it and so
 *   has not copied its secrets and configs
 */
export async function startAgain(container: Docker.Container, options: LifecycleOptions = {}) {
  const { Config, Mounts, Name, State } = await container.inspect();
  if (State.Status === "created" && "com.docker.compose.config-hash" in Config.Labels) {
    throw new Error(`${Name.slice(1)} has never run; to create it again: npx pulumi up`);
  }
  const lost = findLostMount({ Labels: Config.Labels, Mounts });
  if (lost) throw new Error(`${Name.slice(1)} cannot start, because ${lost} no longer exists`);
  await container.start();
  await runHooks(container, "post_start", options);
}

/** Stops a container with its grace period. */
export async function stopContainer(container: Docker.Container, options: LifecycleOptions = {}) {
  await runHooks(container, "pre_stop", options);
  await container.stop();
}

export async function restartContainer(container: Docker.Container, options: LifecycleOptions) {
  await runHooks(container, "pre_stop", options);
  await container.restart();
  await runHooks(container, "post_start", options);
}

/** Runs the hooks in order, until one fails. Does nothing if the container is not running. */
export async function runHooks(
  container: Docker.Container,
  phase: keyof Hooks,
  { hooks, warn }: LifecycleOptions,
): Promise<void> {
  const { Config, Name, State } = await container.inspect();
  if (State.Status !== "running") return;
  const allHooks = hooks ?? (JSON.parse(Config.Labels[HOOKS_LABEL] ?? "{}") as Hooks);
  const { StopTimeout = 0 } = Config as { StopTimeout?: number };
  const seconds = Math.max(HOOKS_TIMEOUT_S, StopTimeout);
  const signal = AbortSignal.timeout(seconds * 1000);
  try {
    for (const hook of allHooks[phase] ?? []) await runHook(container, hook, signal);
  } catch (error) {
    const reason = signal.aborted
      ? `it did not finish within ${seconds} s; for more time, raise stop_grace_period`
      : (error as Error).message;
    warn?.(formatHookFailure(phase, Name.slice(1), reason));
  }
}

/** `CANNOT_START` in rollout/resources/failure.ts looks for the phase in this text, to blame the new image. */
export const formatHookFailure = (phase: keyof Hooks, container: string, reason: string) =>
  `the ${phase} hook of ${container} failed: ${reason}`;

/** @throws if the command fails */
export async function runHook(container: Docker.Container, hook: Hook, signal: AbortSignal) {
  const { command, environment = {}, privileged, user, working_dir: folder } = hook;
  const env = Object.entries(environment).map(([name, value]) =>
    value === null ? name : `${name}=${value}`,
  );
  const options = { env, folder, privileged, signal, user };
  const { exitCode, stderr, stdout } = await runInContainer(container, command, options);
  if (exitCode === 0) return;
  const lastLine = (stderr || stdout).trim().split("\n").at(-1);
  throw new Error(`exit code ${exitCode}${lastLine ? `: ${lastLine}` : ""}`);
}

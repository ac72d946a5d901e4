/** Finds the running site of a stack. */
import { formatStoppedHint } from "../../lib/engine/containerState";
import { ProgramFailed, ignoreEngineError, ignoreErrors } from "../../lib/engine/errors";
import { Interruption } from "../../lib/engine/spawnAsync";
import type { LabContainer } from "../../lib/status/containers";
import { isLongStopped } from "../../lib/status/nodeState";
import { inspectLab, type SiteInventory } from "./inventory";
import { refuseUnrecordedSite } from "../stack/lostState";
import { isUpdating } from "../stack/lock";
import type { Stack } from "../stack/stack";

/** The stack has no site on this engine. */
export class SiteNotRunning extends Error {}

const WAIT = "an update is running, so try again when it has ended";

/** Commands that keep running read the state again after this time, because another update can change the services. */
const MAX_STATE_AGE_MS = 60_000;
/** Against an older state, a release that has just been completed would look like half a release. */
const FRESH_STATE_MS = 2000;

/** @throws SiteNotRunning */
export async function findLab(stack: Stack): Promise<SiteInventory> {
  const { name } = stack;
  if (stack.hasRecentState(MAX_STATE_AGE_MS)) {
    const lab = await inspectLab(name, await stack.readState());
    if (lab && (!lab.halfRelease || stack.hasRecentState(FRESH_STATE_MS))) return lab;
  }
  // Another update may have replaced the site's network.
  stack.discardState();
  const state = await stack.readState();
  const lab = await inspectLab(name, state);
  if (lab) return lab;
  if (isUpdating(name)) throw new SiteNotRunning(`the site of stack ${name} does not run; ${WAIT}`);
  if (!state.labId) await refuseUnrecordedSite(name);
  const elsewhere = state.network
    ? " on this engine; if it is on another machine, set DOCKER_HOST; otherwise"
    : ";";
  throw new SiteNotRunning(
    `the site of stack ${name} does not run${elsewhere} start it with: npx pulumi up --stack ${name}`,
  );
}

/**
 * The running balancer; on a Swarm the one on the connected engine.
 *
 * @throws Error with the command that starts it, if it does not run
 */
export function requireBalancer({ containers, isLocked, stack }: SiteInventory): LabContainer {
  const balancers = containers.filter(({ role }) => role === "balancer");
  const local = balancers.filter(({ isElsewhere }) => !isElsewhere);
  // A Swarm reports a task as starting until HAProxy listens, which needs a healthy node.
  const running = local.find(
    ({ id, state }) => id !== "" && ["running", "starting"].includes(state),
  );
  if (running) return running;
  if (isLocked) {
    const stopped = local.find(isLongStopped);
    const hint = stopped ? `start it with: docker start ${stopped.containerName}` : WAIT;
    throw new Error(`the balancer of stack ${stack} does not run; ${hint}`);
  }
  if (balancers.length === 0) {
    const hint = `npx pulumi up --refresh --stack ${stack}`;
    throw new Error(`the balancer of stack ${stack} is gone; recreate it with: ${hint}`);
  }
  const { containerName, state } = local[0] ?? balancers[0];
  throw new Error(
    `the balancer of stack ${stack} ${formatStoppedHint(containerName, state, stack)}`,
  );
}

/** For commands that keep running: undefined while an update replaces the site or the engine restarts. */
export const findLabIfRunning = (stack: Stack): Promise<SiteInventory | undefined> =>
  findLab(stack)
    .catch(ignoreErrors(SiteNotRunning, ProgramFailed, Interruption))
    .catch(ignoreEngineError);

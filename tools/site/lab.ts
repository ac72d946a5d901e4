/** Finds the running lab of a stack. */
import { describeStopped } from "../../lib/engine/containerState";
import type { HostingState } from "../../hosting/state";
import { readState } from "../stack/state";
import { inspectLab, type Lab, type LabContainer } from "./inventory";

/** The stack has no lab on this engine. */
export class NoLab extends Error {}

/**
 * What Pulumi's state had last. The live page looks for its lab several times per second, and reading the state takes
 * longer.
 */
let known: { stack: string; state: HostingState; readAt: number } | undefined;
/** Another update can change the services of a compose file. */
const VALID_FOR_MS = 60_000;

/** @throws NoLab; Error with the command that helps, if a version deployed the lab that gave it no id */
export async function findLab(stack: string): Promise<Lab> {
  const isValid = known?.stack === stack && Date.now() - known.readAt < VALID_FOR_MS;
  const found = isValid && (await inspectLab(stack, known!.state));
  if (found) return found;
  const readAt = Date.now();
  known = { stack, state: await readState(stack), readAt };
  const lab = await inspectLab(stack, known.state);
  if (lab) return lab;
  throw new NoLab(
    `the site of stack ${stack} does not run; start it with: npx pulumi up --stack ${stack}`,
  );
}

/**
 * The running balancer; on a Swarm the one on the connected engine.
 *
 * @throws Error with the command that starts it, if it does not run
 */
export function requireBalancer({ stack, containers }: Lab): LabContainer {
  const balancers = containers.filter(({ role }) => role === "balancer");
  const running = balancers.find(({ state, isElsewhere }) => state === "running" && !isElsewhere);
  if (running) return running;
  if (balancers.length === 0) {
    const way = `npx pulumi up --refresh --stack ${stack}`;
    throw new Error(`the balancer of stack ${stack} is gone; make it again with: ${way}`);
  }
  const [{ containerName, state }] = balancers;
  throw new Error(`the balancer of stack ${stack} ${describeStopped(containerName, state, stack)}`);
}

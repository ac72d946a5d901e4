/** Finds the running site of a stack. */
import { formatStoppedHint } from "../../lib/engine/containerState";
import type { HostingState } from "../../hosting/state";
import { readState } from "../stack/state";
import { inspectLab, type SiteInventory, type LabContainer } from "./inventory";

/** The stack has no site on this engine. */
export class SiteNotRunning extends Error {}

/**
 * Caches Pulumi's state. The live page looks up its site several times per second, and reading the state takes longer.
 */
let cached: { stack: string; state: HostingState; readAt: number } | undefined;
/** The cache expires, because another update can change the compose services. */
const CACHE_TTL_MS = 60_000;

/** @throws SiteNotRunning; Error with the command that helps, if an older version deployed the site without an id */
export async function findLab(stack: string): Promise<SiteInventory> {
  if (cached?.stack === stack && Date.now() - cached.readAt < CACHE_TTL_MS) {
    const lab = await inspectLab(stack, cached.state);
    if (lab) return lab;
  }
  const readAt = Date.now();
  cached = { stack, state: await readState(stack), readAt };
  const lab = await inspectLab(stack, cached.state);
  if (lab) return lab;
  throw new SiteNotRunning(
    `the site of stack ${stack} does not run; start it with: npx pulumi up --stack ${stack}`,
  );
}

/**
 * The running balancer; on a Swarm the one on the connected engine.
 *
 * @throws Error with the command that starts it, if it does not run
 */
export function requireBalancer({ stack, containers }: SiteInventory): LabContainer {
  const balancers = containers.filter(({ role }) => role === "balancer");
  const running = balancers.find(({ state, isElsewhere }) => state === "running" && !isElsewhere);
  if (running) return running;
  if (balancers.length === 0) {
    const hint = `npx pulumi up --refresh --stack ${stack}`;
    throw new Error(`the balancer of stack ${stack} is gone; recreate it with: ${hint}`);
  }
  const [{ containerName, state }] = balancers;
  throw new Error(
    `the balancer of stack ${stack} ${formatStoppedHint(containerName, state, stack)}`,
  );
}

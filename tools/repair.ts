import { connectDocker } from "../lib/engine/connect";
import { nameOf } from "../lib/engine/containerName";
import { chooseEndpoint } from "../lib/engine/endpoint";
import { LAB_LABEL, ROLE_LABEL } from "../lib/engine/labels";
import { removeContainer } from "../lib/engine/remove";
import type { RecordedResource } from "../lib/state/stackState";
import { SPARE_ROLE } from "../resources/spareBalancer/isolate";
import { command, confirm, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { decideDeployedKind } from "./stack/kind";
import { isDead, waitForEmptyLocks } from "./stack/lock";
import { formatResources, hasOtherProvider } from "./stack/ownership";
import type { Stack } from "./stack/stack";

/** How Pulumi's file backend names the process that has locked a stack. */
const LOCK_HOLDER = /created by \S+@(\S+) \(pid (\d+)\)/g;

/**
 * Refreshes the state, after removing a stale lock if there is one. Safe to repeat at any time, and removes nothing
 * but a leftover spare balancer.
 *
 * @param isForced whether to unlock the stack without asking
 * @returns what has changed in the state
 * @throws if another update may still be running
 */
export async function repair(stack: Stack, isForced = false): Promise<string> {
  await waitForEmptyLocks();
  try {
    return await refresh(stack);
  } catch (error) {
    // Throws a clearer error if a newer version of this program wrote the state.
    await stack.readState();
    await requireUnlockable(error as Error, stack.name, isForced);
    await stack.run(["cancel", "--yes"], { inTerminal: true });
    return refresh(stack);
  }
}

/**
 * Checks that the lock that stopped Pulumi may be removed: its process is gone, or the user confirms.
 *
 * @param error Pulumi's error
 * @throws the same error if it is not about a lock; another Error if the lock must stay
 */
async function requireUnlockable(error: Error, stack: string, isForced: boolean): Promise<void> {
  const holders = [...error.message.matchAll(LOCK_HOLDER)];
  if (holders.length === 0) throw error;
  const alive = holders.find(([, hostname, pid]) => !isDead({ hostname, pid: Number(pid) }));
  if (alive === undefined || isForced) return;
  const [, host, pid] = alive;
  const problem = `process ${pid} on ${host} has locked stack ${stack}`;
  if (await confirm(`${problem}. Unlock it? Answer yes only if no update runs any more.`)) return;
  const unlock = `npx scaling-lab repair --yes --stack ${stack}`;
  const help = `wait for it to finish. If no update runs any more, run: ${unlock}`;
  throw new Error(`${problem}: ${help}`, { cause: error });
}

async function refresh(stack: Stack): Promise<string> {
  await refuseForeignPending(stack);
  await requireReadableSwarm(stack);
  const options = ["--yes", "--skip-preview", "--clear-pending-creates", "--suppress-progress"];
  const resources = await stack.readResources();
  const output = await stack.run(["refresh", ...options]);
  const removed = await removeSpareBalancers(resources);
  const isUnchanged = /Resources:\n( +\d+ unchanged\n)?\n/.test(output);
  return removed + (isUnchanged ? "✓ Pulumi's state matches what Docker runs" : output);
}

/**
 * A spare balancer removes itself, unless its update was killed just before its start. The refresh has shown that no update
 * runs.
 *
 * @returns a line for each
 */
async function removeSpareBalancers(resources: RecordedResource[]): Promise<string> {
  const identities = resources.filter(({ type }) => type === "lab:index:Identity");
  const ids = identities.map(({ outputs }) => outputs?.labId);
  const docker = connectDocker();
  const filters = { label: [`${ROLE_LABEL}=${SPARE_ROLE}`] };
  let lines = "";
  for (const container of await docker.listContainers({ all: true, filters })) {
    if (!ids.includes(container.Labels[LAB_LABEL])) continue;
    await removeContainer(docker.getContainer(container.Id));
    lines += `✓ Removed ${nameOf(container)}, which an interrupted update had left\n`;
  }
  return lines;
}

/** Older states have the second type. */
const SERVICE_TYPES = ["lab:index:SwarmService", "docker:index/service:Service"];

/**
 * The official provider takes any error in reading a secret or a config for "not found", and drops it from the state.
 *
 * @throws if the stack is on a Swarm that has no quorum, or that the engine does not manage
 */
async function requireReadableSwarm(stack: Stack): Promise<void> {
  const types = (await stack.readResources()).map(({ type }) => type);
  // After a failed first deployment, the user may have left the Swarm, and must still be able to remove the stack.
  const hasServices = types.some((type) => SERVICE_TYPES.includes(type));
  if (!hasServices || decideDeployedKind(types) !== "swarm") return;
  try {
    await connectDocker().listServices();
  } catch (cause) {
    const { address, source } = chooseEndpoint(process.env);
    throw new Error(
      `nothing was changed, because stack ${stack.name} runs on a Swarm, and the Docker engine at ${address} (${source}) says: ` +
        (cause as Error).message,
      { cause },
    );
  }
}

/**
 * The next update finds what an interrupted one has created on the engine. Only the user can check for a resource of
 * another provider, so Pulumi's record of that pending operation must not be cleared.
 *
 * @throws if the creation of such a resource was interrupted
 */
async function refuseForeignPending(stack: Stack): Promise<void> {
  const { pending } = await stack.readExport();
  const created = pending.filter(({ type }) => type === "creating").map(({ resource }) => resource);
  const foreign = created.filter(hasOtherProvider);
  if (foreign.length === 0) return;
  throw new Error(
    `an update has not finished creating ${formatResources(foreign)}, and only you can check whether it exists. ` +
      `If no update runs any more, run: npx pulumi cancel --stack ${stack.name}; npx pulumi refresh --stack ${stack.name}`,
  );
}

export default command({
  about: "Recovers from an interrupted update, so that the next one can run.",
  details:
    "The site keeps serving. Unlocks the stack, and refreshes the state from the engine. The next update adopts " +
    "or replaces what the interrupted one has created.",
  supports: EVERY_KIND,
  touches: ["spareBalancer", "state"],
  options: {
    yes: { about: "unlocks the stack without asking, even if another update may still be running" },
    stack: STACK,
  },
  async run({ yes }, _operands, { chooser }) {
    console.log(await repair(await chooser.choose(), yes));
  },
});

import { listContainers } from "../hosting/compose/containers";
import { readCluster } from "../lib/checks/readCluster";
import { STOPPED_STATES } from "../lib/engine/containerState";
import { formatClosedNotice, type ClusterView } from "../lib/haproxy/protocol/control";
import type { HostingState } from "../hosting/state";
import { commandToLeaveRollback } from "../lib/settings/labConfig";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { repair } from "./repair";
import { inspectLab, type SiteInventory } from "./site/inventory";
import { isLocked } from "./stack/lock";
import type { Stack } from "./stack/stack";
import { restartHung } from "./update/hungNodes";
import { StackBusy, ImageUpdate } from "./update/images";
import { listStoppedByOwner } from "./update/plan";

const NOTHING_UPDATED = "Nothing was updated.";
const NO_COMPOSE_FILE = "No newer images: only those of a compose file on one engine are updated";

/**
 * Removes the stale lock of an update that was killed.
 *
 * @returns false if the update is still running
 */
async function unlock(stack: Stack): Promise<boolean> {
  try {
    console.log(await repair(stack));
    return true;
  } catch (error) {
    console.log((error as Error).message);
    return false;
  }
}

async function updateSite(stack: Stack, signal: AbortSignal): Promise<number> {
  if (isLocked(stack.name) && !(await unlock(stack))) return 0;
  const state = await stack.readState();
  const lab = await inspectLab(stack.name, state);
  // On a Swarm, only Swarm itself can restart tasks, because they also run on other engines.
  if (lab?.containers.some(({ task }) => task)) return skip(NO_COMPOSE_FILE);
  const balancer = lab?.containers.find(({ role }) => role === "balancer");
  if (!lab || balancer?.state !== "running") {
    const hint = `npx pulumi up --stack ${stack.name}`;
    return skip(
      `${NOTHING_UPDATED} The site of stack ${stack.name} does not run. To start it, run: ${hint}`,
    );
  }
  const cluster = await readCluster(balancer);
  if (cluster.closedSince)
    return skip(`${NOTHING_UPDATED} ${formatClosedNotice(cluster.closedSince)}`);

  const site = state.services;
  const services = site && {
    site,
    stopped: listStoppedByOwner(site, await listContainers(site.project)),
  };
  const skipReason = findReasonToSkipImages(stack, lab, state, cluster);
  let code = 0;
  try {
    if (skipReason) console.log(skipReason);
    else await new ImageUpdate(stack, lab, state, services!.stopped, signal).run();
  } catch (error) {
    if (error instanceof StackBusy) return unlock(stack).then(() => 0);
    if (signal.aborted) throw error;
    console.error((error as Error).message);
    code = 1;
  }
  // Inspects the site again, because new images may have replaced the containers.
  await restartHung(stack, (await inspectLab(stack.name, state)) ?? lab, services, signal);
  return code;
}

/** Prints why there is nothing to do, and returns the exit code for success. */
function skip(reason: string): number {
  console.log(reason);
  return 0;
}

/** Why the command does not check for newer images; undefined if it does. */
function findReasonToSkipImages(
  stack: Stack,
  { containers }: SiteInventory,
  state: HostingState,
  { declared }: ClusterView,
) {
  if (!state.services) return NO_COMPOSE_FILE;
  if (stack.readSetting("rollback")) {
    return `No image is updated after a rollback. To leave it, run: ${commandToLeaveRollback(stack.name)}`;
  }
  // An update only succeeds if all nodes serve.
  const isActive = (name: string) =>
    containers.some(
      (container) => container.name === name && !STOPPED_STATES.includes(container.state),
    );
  const stopped = declared.map(({ name }) => name).filter((name) => !isActive(name));
  if (stopped.length === 0) return undefined;
  return `No image is updated while nodes are stopped: ${stopped.join(", ")}. To start them, run: npx pulumi up --stack ${stack.name}`;
}

export default command({
  about: "Deploys newer images for the compose file, and restarts hung nodes.",
  details:
    "Meant to run from a timer. It deploys no other change, and starts nothing that is stopped. If nodes fail with a new image, the " +
    "current version stays. It removes the images that it has replaced, except those for a rollback.",
  supports: EVERY_KIND,
  touches: ["site", "state"],
  options: { stack: STACK },
  async run(_values, _operands, { chooser, catchInterruptions }) {
    const stack = await chooser.choose();
    return updateSite(stack, catchInterruptions());
  },
});

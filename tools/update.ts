import { readCluster } from "../lib/checks/readCluster";
import { listContainers } from "../hosting/compose/stopped";
import { STOPPED_STATES } from "../lib/engine/containerState";
import { Interruption, INTERRUPTIONS } from "../lib/engine/spawnAsync";
import { describeClosed, type ClusterView } from "../lib/haproxy/protocol/control";
import type { HostingState } from "../hosting/state";
import { commandToLeaveRollback } from "../lib/settings/labConfig";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { repair } from "./repair";
import { inspectLab, type Lab } from "./site/inventory";
import { isLocked } from "./stack/lock";
import { chooseStack } from "./stack/stack";
import { readConfig } from "./stack/stackConfig";
import { readState } from "./stack/state";
import { restartHung } from "./update/hungNodes";
import { Busy, ImageUpdate } from "./update/images";
import { listStoppedByOwner } from "./update/plan";

const NOTHING = "Nothing was updated.";
const NO_COMPOSE_FILE = "No newer images: only those of a compose file on one engine are updated";

/** Removes the lock of an update that was killed. @returns false if its update still runs */
const unlock = (stack: string) =>
  repair(stack).then(
    () => true,
    ({ message }: Error) => {
      console.log(message);
      return false;
    },
  );

async function updateSite(stack: string, signal: AbortSignal): Promise<number> {
  if (isLocked(stack) && !(await unlock(stack))) return 0;
  const state = await readState(stack);
  const lab = await inspectLab(stack, state);
  // Only a Swarm can restart its tasks, which run on other engines too.
  if (lab?.containers.some(({ task }) => task)) return leave(NO_COMPOSE_FILE);
  const balancer = lab?.containers.find(({ role }) => role === "balancer");
  if (!lab || balancer?.state !== "running") {
    const way = `npx pulumi up --stack ${stack}`;
    return leave(`${NOTHING} The site of stack ${stack} does not run. To start it, run: ${way}`);
  }
  const cluster = await readCluster(balancer);
  if (cluster.closedSince) return leave(`${NOTHING} ${describeClosed(cluster.closedSince)}`);

  const site = state.services;
  const services = site && {
    site,
    stopped: listStoppedByOwner(site, await listContainers(site.project)),
  };
  const hindrance = explainNoImages(lab, state, cluster);
  let code = 0;
  try {
    if (hindrance) console.log(hindrance);
    else await new ImageUpdate(lab, state, services!.stopped, signal).run();
  } catch (error) {
    if (error instanceof Busy) return unlock(stack).then(() => 0);
    if (signal.aborted) throw error;
    console.error((error as Error).message);
    code = 1;
  }
  // New images can have replaced the containers.
  await restartHung((await inspectLab(stack, state)) ?? lab, services, signal);
  return code;
}

function leave(reason: string): number {
  console.log(reason);
  return 0;
}

/** Why the command does not look for images; undefined if it does. */
function explainNoImages(
  { containers, stack }: Lab,
  state: HostingState,
  { declared }: ClusterView,
) {
  if (!state.services) return NO_COMPOSE_FILE;
  if (readConfig(stack, "rollback")) {
    return `No image is updated after a rollback. To leave it, run: ${commandToLeaveRollback(stack)}`;
  }
  // An update only succeeds if all nodes serve.
  const stopped = declared
    .map(({ name }) => name)
    .filter(
      (name) =>
        !containers.some(
          (container) => container.name === name && !STOPPED_STATES.includes(container.state),
        ),
    );
  if (stopped.length === 0) return undefined;
  return `No image is updated while nodes are stopped: ${stopped.join(", ")}. To start them, run: npx pulumi up --stack ${stack}`;
}

export default command({
  about: "Gets newer images for the compose file, and restarts nodes that hang.",
  details:
    "For a timer. It deploys no other change, and starts nothing that is stopped. If nodes fail with a new image, the " +
    "current version stays. It removes the images that it has replaced, except those for a rollback.",
  supports: EVERY_KIND,
  touches: ["site", "state"],
  options: { stack: STACK },
  run({ stack }) {
    const chosen = chooseStack(stack);
    const end = new AbortController();
    for (const name of INTERRUPTIONS) process.on(name, () => end.abort(new Interruption()));
    return updateSite(chosen, end.signal);
  },
});

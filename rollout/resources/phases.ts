/** The work of each phase in machine.ts. */
import { reportedElsewhere } from "../../lib/engine/errors";
import { poll } from "../../lib/engine/poll";
import { formatUnset } from "../../lib/settings/hints";
import { suffixOf } from "../../lib/settings/nodeName";
import { CrashLoop } from "./health/crashLimit";
import {
  isExclusiveMigration,
  isFirstStage,
  type ForwardPhase,
  type RecoveryPhase,
} from "./machine";
import {
  namesOf,
  type Failure,
  type StageState,
  type RolloutTools,
  type BalancerNodes,
  type WatchOptions,
} from "./stage";

/** @param failure the reason for a recovery */
type PhaseHandler = (state: StageState, tools: RolloutTools, failure?: Failure) => Promise<void>;

/** After an interruption, open requests delay the return of the previous version for at most this long. */
const INTERRUPTED_DRAIN_S = 1;
/** On a busy machine, a healthy node can fail its health check for a moment. */
const SERVING_WITHIN_MS = 3000;

export const PHASES: Record<ForwardPhase | RecoveryPhase, PhaseHandler> = {
  async baseline(state, { examiner }) {
    const node = findHealthyNode(state);
    state.gates = node && (await examiner.findPassed(node, state.previousHealth));
  },

  async surge(state, { containers }) {
    state.ids = await containers.surge();
  },

  /** All successors have the same version, so one of them is enough. */
  async examine(state, tools) {
    const { gates, stage, successors } = state;
    const watch = buildWatch(state, tools);
    if (gates) await tools.examiner.require(gates, successors[0], watch, stage === "stop-first");
  },

  async canary(state, tools) {
    const { successors, leaving } = state;
    const container = await tools.containers.inspect(successors[0].name);
    const watch = buildWatch(state, tools);
    // Going back gains nothing if the previous version fails too, as while the database is down.
    const canGoBack = findHealthyNode(state) !== undefined;
    if (canGoBack && !container?.hasStartPeriod && (await watch.isUrgent!())) {
      watch.patienceMs = state.patienceMs;
    }
    const { hasErrors, healthyAt } = await tools.traffic.compare(successors, watch, leaving);
    state.hasErrors = hasErrors;
    if (healthyAt && container?.startedAt) state.startMs = healthyAt - container.startedAt;
  },

  verify: (state, tools) => tools.traffic.admit(state.successors, buildWatch(state, tools)),

  drain({ successors, ids, leaving, sparesBefore, stage }, { traffic }) {
    // Spare nodes left by an interrupted update are outdated too. The last stage removes their containers.
    const outdated = isFirstStage(stage) ? [...sparesBefore, ...leaving] : leaving;
    const names = namesOf(successors);
    if (stage !== "stop-first") return traffic.drain(outdated, { successors: names, ids });
    // The balancer can still have a node whose container is gone, and would send requests to the next one at once.
    return traffic.drain([...new Set([...outdated, ...names])]);
  },

  park: ({ leaving }, { containers }) => containers.park(leaving),

  async commit({ successors, isAdopted, leaving }, { containers, traffic }) {
    const names = namesOf(successors);
    if (isAdopted) return containers.discardParked(leaving);
    // A Docker provider cannot adopt a running container. The old ones stay parked until Pulumi creates the nodes again.
    await traffic.drain(names);
    await containers.remove(names);
    await containers.discardParked(leaving.filter((name) => !names.includes(name)));
  },

  async "clean up"({ leaving }, { containers, logInfo }) {
    await containers.remove(leaving);
    if (leaving.length > 0) logInfo(`removed ${leaving.join(", ")}, because all nodes serve`, true);
  },

  probe: ({ successors, ids, stage }, { originals }) =>
    originals.probe(successors, ids, isExclusiveMigration(stage)),

  async visit(state, { originals }) {
    state.visited = await originals.visit();
  },

  async switch({ successors, originals: names = [] }, { originals, logInfo }) {
    await originals.stop(names);
    const hint = explainReturnToCompose(successors[0].name);
    logInfo(
      `stopped ${names.join(", ")}, which starts again if the nodes cannot take over; ${hint}`,
    );
  },

  confirm: ({ visited = {} }, { originals }) => originals.confirm(visited),

  restore,

  async withdraw({ successors, leaving, stage }, tools, failure) {
    const { containers, traffic } = tools;
    const names = namesOf(successors);
    // A program that has only just restarted has nothing to finish, and may ignore the signal while requests wait.
    if (stage === "stop-first" && failure?.error instanceof CrashLoop)
      await containers.stopQuickly(failure.error.node);
    const view = await traffic.view();
    const serving = namesOf(await listServing(tools, view));
    // The roles are reversed here: the old nodes take the clients back from the new ones.
    const restored = leaving.filter((name) => serving.includes(name));
    const seconds =
      failure?.isInterruption && stage === "stop-first" ? INTERRUPTED_DRAIN_S : undefined;
    // After a failed canary check, the balancer has already sent the clients back.
    const inUse = namesOf(view.declared).filter((name) => names.includes(name));
    // The balancer waits for a node's health check until the next request arrives, so it can still admit the node.
    // With start-first, `restore` has sent that request.
    await traffic.drain(stage === "stop-first" ? names : inUse, { successors: restored, seconds });
    // `unpark` removes the containers that have taken the place of a parked one.
    await containers.remove(names.filter((name) => !leaving.includes(name)));
  },

  unpark: ({ leaving }, { containers }) => containers.unpark(leaving),

  async "switch back"(state, tools, failure) {
    // Pulumi may have exited for a reason that has nothing to do with this service.
    const serving = await listServing(tools).catch(({ message }: Error) => {
      tools.logInfo(
        `restores the original containers, because it is not known which nodes serve: ${message}`,
      );
      return [];
    });
    if (serving.length === 0) await revert(state, tools, failure);
  },

  revert,
};

async function revert(
  { originals: names = [], stage, successors }: StageState,
  { containers, originals }: RolloutTools,
  failure?: Failure,
) {
  if (isExclusiveMigration(stage)) {
    const nodes = namesOf(successors);
    // An exiting Pulumi leaves a few seconds, which a program that ignores the signal would use up.
    if (failure?.isInterruption)
      await Promise.all(nodes.map((node) => containers.stopQuickly(node)));
    // A node that was only stopped could start again with the engine.
    await containers.remove(nodes);
  }
  await originals.restore(names);
}

/** A node that passed its health check before the stage. */
const findHealthyNode = ({ before: { declared, failing = [], serving } }: StageState) =>
  declared.find(({ name }) => serving.includes(name) && !failing.includes(name));

function buildWatch(
  { before, ids, leaving, previousHealth, stage }: StageState,
  { containers }: RolloutTools,
): WatchOptions {
  const holdsRequests =
    stage === "stop-first" && before.serving.every((name) => leaving.includes(name));
  return {
    ids,
    previousHealth,
    mayReject: isFirstStage(stage),
    isUrgent: async () => holdsRequests && !(await containers.isServicePending()),
  };
}

/** @throws Error if nodes served before the stage, and none of them serves now */
async function restore({ before, previousHealth: health }: StageState, tools: RolloutTools) {
  const { traffic } = tools;
  const wanted = before.serving.length > 0 ? before.serving : namesOf(before.declared);
  const declared = namesOf((await traffic.view()).declared);
  const { started, gone } = await startStoppedNodes(wanted, tools);

  const returning = before.declared.filter(
    ({ name }) => !declared.includes(name) || started.includes(name),
  );
  const awaited = returning.filter(({ name }) => wanted.includes(name) && !gone.includes(name));
  // Also the nodes that the balancer still has: it continues an interrupted drain until the next request arrives.
  const others = before.declared.filter((node) => !awaited.includes(node));
  // One serving node is enough, so the poll below decides.
  await traffic.admit(others, { health, seconds: 0 }).catch(reportedElsewhere);
  await succeeds(traffic.admit(awaited, { health }), tools);

  if (before.serving.length === 0) return;
  const isAnyServing = async () =>
    (await listServing(tools)).some(({ name }) => wanted.includes(name));
  if (!(await poll(isAnyServing, Boolean, { everyMs: 200, withinMs: SERVING_WITHIN_MS }))) {
    throw new Error(`none of ${wanted.join(", ")} serves any more`);
  }
}

/** @returns the nodes that had to be started, and the nodes that have no container or do not start */
async function startStoppedNodes(names: string[], tools: RolloutTools) {
  const { containers } = tools;
  const started: string[] = [];
  const gone: string[] = [];
  for (const name of names) {
    const container = await containers.inspect(name);
    if (container?.isRunning) continue;
    const hasStarted = container && (await succeeds(containers.start(name), tools));
    if (hasStarted) started.push(name);
    else gone.push(name);
  }
  return { started, gone };
}

/** The nodes that serve. Also checks the engine, as the balancer notices a stopped container only at a health check. */
export async function listServing({ containers, traffic }: RolloutTools, view?: BalancerNodes) {
  const { serving } = view ?? (await traffic.view());
  const inspected = await Promise.all(serving.map((name) => containers.inspect(name)));
  return inspected.flatMap((container, i) =>
    container?.isRunning ? [{ name: serving[i], id: container.id }] : [],
  );
}

/** A recovery continues after a failed step, and says so. */
const succeeds = (work: Promise<unknown>, { logInfo }: RolloutTools) =>
  work.then(
    () => true,
    ({ message }: Error) => {
      // The other lines are hints for a new version.
      logInfo(`the recovery continues after: ${message.split("\n")[0]}`);
      return false;
    },
  );

/** How to return to Docker Compose, which can run a service again only after the site has released its ports. */
export function explainReturnToCompose(node: string): string {
  const suffix = suffixOf(node);
  if (suffix)
    return `to return to Docker Compose: ${formatUnset(`routes${suffix}`, { deploys: true })}`;
  // Without the user's options and folder, `docker compose up` can start the project with its development files.
  return "to return to Docker Compose, take the site down with `npx scaling-lab clean`, and then run your usual Compose command with all its options";
}

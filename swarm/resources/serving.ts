import type { ContainerNames } from "../../lib/checks/host";
import { ignoreEngineError } from "../../lib/engine/errors";
import { callConfigurator } from "../../lib/haproxy/client";
import type { ProxySettings } from "../../lib/haproxy/proxySettings";
import { renderHaproxyConfig } from "../../lib/haproxy/render";
import { isServing } from "../../lib/haproxy/serverStatus";
import { BALANCER_NAME } from "../../lib/plan/topology";
import { diffParts, diffReplacedNodes, listReplaced } from "../../lib/provider/diff";
import type { Context, ResourceType } from "../../lib/provider/resourceType";
import { formatOutcome } from "../../resources/outcome";
import { reportRedirectedChecks } from "../../resources/redirectedChecks";
import { retryUntilDone, SLOW_POLL_INTERVAL_MS } from "../../rollout/resources/balancer";
import type { WatchTargets } from "../../rollout/resources/health/watch";
import { progressOf, withoutLog } from "../../rollout/resources/progress";
import { findLocalTaskContainer, readServices } from "../tasks";
import { explainFailure, NodeWatcher } from "./failure";
import { rollBackService } from "./service";
import { isUp, listWaiting, type SwarmSnapshot } from "./waiting";

/**
 * The inputs of the two `lab` resources that wait on a Swarm. `SwarmNodesReady` completes one step of a rolling update
 * once every balancer sends requests to the replaced nodes. `SwarmHaproxyConfig` completes the update once every
 * balancer runs its haproxy.cfg and every declared node has passed its health check. Its diff is the diff of the file.
 */
export interface ServingInputs {
  /** Name of the balancers' service. */
  balancer: string;
  /** By node name: the id of its service, a space, and a digest that changes when the node is replaced. */
  runs: Record<string, string>;
  /** A string that changes when the balancers are replaced. The update then waits for the new ones. */
  balancerRun?: string;
  /** Containers that are in the state but do not serve; absent if there are none. The update waits for them. */
  waiting?: ContainerNames;
  /** For a group: the time in which a new task has to become healthy, s. */
  __readyTimeout?: number;
  /**
   * For a group: the released `runs` of the groups that its failure undoes. The group itself is first, because the
   * earlier groups may be the only ones that serve.
   */
  __undo?: Record<string, string>[];
  /** The rendered haproxy.cfg with the declared nodes. */
  text?: string;
  /** Template and settings of the file. The balancers write it from these and from gossip. */
  __proxy?: { template: string; settings: ProxySettings };
}

/** Time allowed for replacing one balancer. Swarm replaces the balancers one at a time. */
const REPLACED_WITHIN_S = 60;

/** Waits for replaced nodes of a Swarm, and with `text` also for haproxy.cfg in its balancers. */
export const swarmServing: ResourceType<ServingInputs> = {
  diff: (last, news) => ({
    ...diffParts(["text", "balancerRun", "__proxy"], last, news),
    ...diffReplacedNodes("runs", last.runs, news.runs),
  }),
  triggers: ["waiting"],
  bookkeeping: { inputs: ["runs", "balancerRun"], action: "wait until the nodes are healthy" },

  async apply(news, context, last) {
    const { __proxy, balancerRun, runs, text } = news;
    const progress = progressOf(news.balancer);
    if (text === undefined) {
      const replaced = listReplaced(last?.runs ?? {}, runs);
      if (replaced.length > 0) void progress?.enter("replacing");
      await awaitNodes(replaced, news, context).catch(async (error: Error) => {
        progress?.fail(
          context.signal.aborted ? "interrupted" : "rejected",
          withoutLog(error.message),
        );
        void progress?.enter("restoring");
        error.message = [error.message, ...(await undoRelease(news, context))].join("\n");
        throw error;
      });
      return;
    }
    const hasNewBalancers = last && last.balancerRun !== balancerRun;
    if (hasNewBalancers) void progress?.enter("balancer", { [BALANCER_NAME]: "replacing" });
    else void progress?.enter("finishing");
    await awaitNodes(Object.keys(runs), news, context, hasNewBalancers);
    const container = await findLocalTaskContainer(news.balancer).catch(ignoreEngineError);
    if (container && __proxy) await reportRedirectedChecks(container, __proxy.settings, context);
    const before = last && { nodes: last.runs, balancer: last.balancerRun, text: last.text };
    context.log("info", formatOutcome(before, { nodes: runs, balancer: balancerRun, text }));
  },

  /**
   * If a person edited haproxy.cfg, `text` is the edited file. Otherwise, it contains the declared nodes that are in
   * use.
   */
  async read({ balancer, runs, __proxy }, { signal }) {
    if (!__proxy) return {};
    const { cluster, status } = (await queryLocalBalancer(balancer, signal)) ?? {};
    if (!cluster || !status) return {};
    const inUse = cluster.file.filter(({ name }) => name in runs);
    const { template, settings } = __proxy;
    const isUnedited = status.live === status.expected;
    return { text: isUnedited ? renderHaproxyConfig(template, settings, inUse) : status.live };
  },
};

/**
 * Waits until the balancers on all engines send requests to the nodes.
 *
 * @throws Error at the deadline, or earlier if waiting cannot help; with what does not serve, and its log
 */
async function awaitNodes(
  names: string[],
  { __readyTimeout = Infinity, balancer, runs, text }: ServingInputs,
  context: Context,
  hasNewBalancers = false,
): Promise<void> {
  if (names.length === 0) return;
  const [balancers] = await readServices([balancer]);
  // Without balancers there is nothing to wait for. This update creates them later.
  if (balancers === undefined) return;
  const replaced = balancers.tasks.filter(
    ({ isCurrent, isWanted }) => isWanted && (hasNewBalancers || !isCurrent),
  );
  const seconds = context.timeoutSeconds + REPLACED_WITHIN_S * replaced.length;
  const isLastStep = text !== undefined;
  const idOf = (name: string) => runs[name].split(" ")[0];
  const awaited: WatchTargets = { names: {}, appPort: 0, isOnSwarm: true };
  const watcher = new NodeWatcher(__readyTimeout);
  let snapshot: SwarmSnapshot = { nodes: {}, balancers };
  let waiting: string[] = [];
  let hasServed = false;
  const checkServing = async () => {
    const services = await readServices([balancer, ...names.map(idOf)]);
    const find = (wanted: string) => services.find(({ id, name }) => [id, name].includes(wanted));
    snapshot = {
      nodes: Object.fromEntries(names.map((name) => [name, find(idOf(name))])),
      balancers: find(balancer),
      response: await queryLocalBalancer(balancer, context.signal).catch(ignoreEngineError),
    };
    Object.assign(awaited, selectLocalFailing(snapshot));
    waiting = listWaiting(snapshot, isLastStep);
    // Waiting cannot undo a rollback, so the update fails as soon as that is the only problem left.
    if (isLastStep && snapshot.balancers?.rollback === "ended" && waiting.length === 1) {
      return { refused: waiting[0] };
    }
    // The last step has nothing to undo, so a new node gets the whole time.
    const refused = !isLastStep && watcher.findFailure(snapshot, waiting);
    if (refused) return { refused };
    // One check is not enough, because it can show the health status of a task that has just exited.
    if (waiting.length === 0 && hasServed) return undefined;
    hasServed = waiting.length === 0;
    return { unavailable: waiting.join("; ") || "a second check" };
  };
  const limits = { everyMs: SLOW_POLL_INTERVAL_MS, seconds };
  await retryUntilDone(context, awaited, checkServing, limits).catch(async (error: Error) => {
    const log = context.signal.aborted ? [] : await explainFailure(snapshot, waiting);
    throw new Error([error.message, ...log].join("\n"), { cause: error });
  });
}

/** The nodes that fail their health check, with their containers on this engine. */
function selectLocalFailing({ nodes, response }: SwarmSnapshot): Partial<WatchTargets> {
  const failing = response?.cluster?.servers?.filter((server) => !isServing(server)) ?? [];
  const containerOf = (name: string) =>
    nodes[name]?.tasks.find((task) => task.isHere && isUp(task))?.container ?? "";
  return {
    names: Object.fromEntries(failing.map(({ name }) => [containerOf(name), name])),
    ports: Object.fromEntries(failing.map(({ name, port }) => [name, port])),
    waitingFor: failing.map(({ name }) => name),
  };
}

/** Restores one group after the other. After Ctrl-C, there is only time to start the first. @returns lines for the error */
async function undoRelease(inputs: ServingInputs, context: Context): Promise<string[]> {
  const lines: string[] = [];
  try {
    for (const runs of inputs.__undo ?? []) {
      if (Object.keys(runs).length === 0) continue;
      const names: string[] = [];
      for (const [name, run] of Object.entries(runs)) {
        if (await rollBackService(run)) names.push(name);
      }
      // If the failed group has nothing to return to, the others must keep serving.
      if (names.length === 0) break;
      await awaitNodes(names, { ...inputs, runs }, context);
      lines.push(`The previous version serves again on ${names.join(", ")}.`);
    }
  } catch (error) {
    lines.push(`The return to the previous version has not finished: ${(error as Error).message}`);
  }
  return lines;
}

/** What the balancer on this engine reports about all balancers; undefined if it does not respond. */
async function queryLocalBalancer(balancer: string, signal: AbortSignal) {
  const container = await findLocalTaskContainer(balancer);
  const outcome = container && (await callConfigurator(container, { do: "balancers" }, { signal }));
  return outcome && "done" in outcome ? outcome : undefined;
}

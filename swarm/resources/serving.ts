import type { ContainerNames } from "../../lib/checks/host";
import { ignoreEngineError } from "../../lib/engine/errors";
import { callConfigurator } from "../../lib/haproxy/client";
import type { ProxySettings } from "../../lib/haproxy/proxySettings";
import { renderHaproxyConfig } from "../../lib/haproxy/render";
import { isServing } from "../../lib/haproxy/serverStatus";
import { diffParts, diffReplacedNodes, listReplaced } from "../../lib/provider/diff";
import type { ResourceType } from "../../lib/provider/resourceType";
import { formatOutcome } from "../../resources/outcome";
import { retryUntilDone, SLOW_POLL_INTERVAL_MS } from "../../rollout/resources/balancer";
import type { WatchTargets } from "../../rollout/resources/health/watch";
import { findLocalTaskContainer, readServices } from "../tasks";
import { isUp, listWaiting } from "./waiting";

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
  /** The rendered haproxy.cfg with the declared nodes. */
  text?: string;
  /** Template and settings of the file. The balancers write it from these and from gossip. */
  __proxy?: { template: string; settings: ProxySettings };
}

/** Time allowed for replacing one balancer. Swarm replaces the balancers one at a time. */
const REPLACED_WITHIN_S = 40;

/** Waits for replaced nodes of a Swarm, and with `text` also for haproxy.cfg in its balancers. */
export const swarmServing: ResourceType<ServingInputs> = {
  diff: (last, news) => ({
    ...diffParts(["text", "balancerRun", "__proxy"], last, news),
    ...diffReplacedNodes("runs", last.runs, news.runs),
  }),
  triggers: ["waiting"],
  bookkeeping: { inputs: ["runs", "balancerRun"], action: "wait until the nodes are healthy" },

  /**
   * Waits until the balancers on all engines send requests to the nodes.
   *
   * @throws Error at the deadline, with a line for each balancer and node that does not serve: its engine and the last
   *   error of its task; earlier if Swarm has rolled the balancers back
   */
  async apply({ balancer, balancerRun, runs, text }, context, last) {
    const isLastStep = text !== undefined;
    const names = isLastStep ? Object.keys(runs) : listReplaced(last?.runs ?? {}, runs);
    if (names.length === 0) return;
    const [balancers] = await readServices([balancer]);
    // Without balancers there is nothing to wait for. This update creates them later.
    if (balancers === undefined) return;
    const isReplaced = last && last.balancerRun !== balancerRun;
    const replacedCount = isReplaced
      ? balancers.tasks.filter(({ isWanted }) => isWanted).length
      : 0;
    const seconds = context.timeoutSeconds + REPLACED_WITHIN_S * replacedCount;
    const idOf = (name: string) => runs[name].split(" ")[0];
    const awaited: WatchTargets = { names: {}, appPort: 0, isOnSwarm: true };
    let hasServed = false;
    const checkServing = async () => {
      const services = await readServices([balancer, ...names.map(idOf)]);
      const find = (wanted: string) => services.find(({ id, name }) => [id, name].includes(wanted));
      const nodes = Object.fromEntries(names.map((name) => [name, find(idOf(name))]));
      const localReply = await queryLocalBalancer(balancer, context.signal).catch(
        ignoreEngineError,
      );
      const failing = localReply?.cluster?.servers?.filter((server) => !isServing(server)) ?? [];
      const localTaskOf = (name: string) =>
        nodes[name]?.tasks.find((task) => task.isHere && isUp(task));
      Object.assign(awaited, {
        names: Object.fromEntries(
          failing.map(({ name }) => [localTaskOf(name)?.container ?? "", name]),
        ),
        ports: Object.fromEntries(failing.map(({ name, port }) => [name, port])),
        waitingFor: failing.map(({ name }) => name),
      });
      const waiting = listWaiting(
        { nodes, balancers: find(balancer), response: localReply },
        isLastStep,
      );
      // Waiting cannot undo a rollback, so the update fails as soon as that is the only problem left.
      if (isLastStep && find(balancer)?.rollback === "ended" && waiting.length === 1) {
        return { refused: waiting[0] };
      }
      // One check is not enough, because it can show the health status of a task that has just exited.
      if (waiting.length === 0 && hasServed) return undefined;
      hasServed = waiting.length === 0;
      return { unavailable: waiting.join("; ") || "a second check" };
    };
    await retryUntilDone(context, awaited, checkServing, {
      everyMs: SLOW_POLL_INTERVAL_MS,
      seconds,
    });
    if (!isLastStep) return;
    const before = last && { nodes: last.runs, balancer: last.balancerRun };
    context.log("info", formatOutcome(before, { nodes: runs, balancer: balancerRun }));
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

/** What the balancer on this engine reports about all balancers; undefined if it does not respond. */
async function queryLocalBalancer(balancer: string, signal: AbortSignal) {
  const container = await findLocalTaskContainer(balancer);
  const outcome = container && (await callConfigurator(container, { do: "balancers" }, { signal }));
  return outcome && "done" in outcome ? outcome : undefined;
}

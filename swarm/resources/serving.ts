import type * as pulumi from "@pulumi/pulumi";
import { findHere, readServices } from "../../lib/engine/tasks";
import { askConfigurator } from "../../lib/haproxy/client";
import { isServing } from "../../lib/haproxy/protocol/control";
import { renderHaproxyConfig } from "../../lib/haproxy/render";
import type { ContainerNames } from "../../lib/checks/host";
import type { ProxySettings } from "../../lib/haproxy/proxySettings";
import type { ResourceType } from "../../plugins/resourceType";
import { askUntilDone, LOOK_EVERY_MS } from "../../rollout/balancer";
import { diffParts, diffRuns, listReplaced } from "../../plugins/diff";
import { isUp, listWaiting } from "./waiting";
import type { Awaited } from "../../rollout/health/watch";

/**
 * What a resource of plugins/lab waits for on a Swarm: `SwarmNodesReady` ends one step of a rolling update, when every
 * balancer sends requests to the replaced nodes. `SwarmHaproxyConfig` ends the update, when each balancer runs on its
 * haproxy.cfg and every declared node has passed its health check. Its diff is the diff of the file.
 */
export interface ServingInputs {
  /** Name of the balancers' service. */
  balancer: string;
  /** By node name: the id of its service, a space, and a text that changes when the node is replaced. */
  runs: Record<string, pulumi.Input<string>>;
  /** A text that changes when the balancers are replaced. The update then waits for the new ones. */
  balancerRun?: pulumi.Input<string>;
  /** What does not serve although the state has it; absent if there is nothing. The update then waits for it. */
  waiting?: ContainerNames;
  /** The rendered haproxy.cfg with the declared nodes. */
  text?: string;
  /** Template and settings of the file. The balancers write it from these and from gossip. */
  __proxy?: { template: string; settings: ProxySettings };
}

/** Longest time until Swarm has replaced one balancer, s. It replaces them one after the other. */
const REPLACED_WITHIN_S = 40;

/** Waits for replaced nodes of a Swarm, and with `text` also for haproxy.cfg in its balancers. */
export const swarmServing: ResourceType<pulumi.Unwrap<ServingInputs>> = {
  diff: (last, news) => ({
    ...diffParts(["text", "balancerRun", "__proxy"], last, news),
    ...diffRuns("runs", last.runs, news.runs),
    ...(news.waiting ? { waiting: "add" } : {}),
  }),

  /**
   * Waits until the balancers on all engines send requests to the nodes.
   *
   * @throws Error at the deadline, with a line for each balancer and node that does not serve: its engine and the last
   *   error of its task
   */
  async apply({ balancer, balancerRun, runs, text }, context, last) {
    const isLast = text !== undefined;
    const names = isLast ? Object.keys(runs) : listReplaced(last?.runs ?? {}, runs);
    if (names.length === 0) return;
    const [present] = await readServices([balancer]);
    // Without balancers there is nothing to wait for. This update creates them later.
    if (present === undefined) return;
    const isReplaced = last && last.balancerRun !== balancerRun;
    const replaced = isReplaced ? present.tasks.filter(({ isWanted }) => isWanted).length : 0;
    const seconds = context.timeoutSeconds + REPLACED_WITHIN_S * replaced;
    const idOf = (name: string) => runs[name].split(" ")[0];
    const awaited: Awaited = { names: {}, appPort: 0, isOnSwarm: true };
    let hasServed = false;
    const look = async () => {
      const services = await readServices([balancer, ...names.map(idOf)]);
      const find = (wanted: string) => services.find(({ id, name }) => [id, name].includes(wanted));
      const nodes = Object.fromEntries(names.map((name) => [name, find(idOf(name))]));
      const answer = await askHere(balancer, context.signal).catch(() => undefined);
      const failing = answer?.cluster?.servers?.filter((server) => !isServing(server)) ?? [];
      const hereOf = (name: string) => nodes[name]?.tasks.find((task) => task.isHere && isUp(task));
      Object.assign(awaited, {
        names: Object.fromEntries(failing.map(({ name }) => [hereOf(name)?.container ?? "", name])),
        ports: Object.fromEntries(failing.map(({ name, port }) => [name, port])),
        waitingFor: failing.map(({ name }) => name),
      });
      const waiting = listWaiting({ nodes, balancers: find(balancer), answer }, isLast);
      // One look is not enough, because it can show the health check of a task that has just ended.
      if (waiting.length === 0 && hasServed) return undefined;
      hasServed = waiting.length === 0;
      return { unavailable: waiting.join("; ") || "a second look" };
    };
    await askUntilDone(context, awaited, look, { everyMs: LOOK_EVERY_MS, seconds });
  },

  /**
   * If a person edited haproxy.cfg, `text` is the edited file. Otherwise, it contains the declared nodes that are in
   * use.
   */
  async read({ balancer, runs, __proxy }, { signal }) {
    const { cluster, status } = (__proxy && (await askHere(balancer, signal))) ?? {};
    if (!__proxy || !cluster || !status) return {};
    const present = cluster.file.filter(({ name }) => name in runs);
    const { template, settings } = __proxy;
    const isAsMade = status.live === status.expected;
    return { text: isAsMade ? renderHaproxyConfig(template, settings, present) : status.live };
  },
};

/** What the balancer on this engine says about all of them; undefined if it does not answer. */
async function askHere(balancer: string, signal: AbortSignal) {
  const container = await findHere(balancer);
  const outcome = container && (await askConfigurator(container, { do: "balancers" }, { signal }));
  return outcome && "done" in outcome ? outcome : undefined;
}

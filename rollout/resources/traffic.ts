/**
 * The balancer's part of each phase. Every phase uses a form of the request `roll`, which all released balancers know.
 * An older balancer ignores the newer fields: it runs a simpler canary check or none, and drains streams like requests.
 */
import { setTimeout as delay } from "node:timers/promises";
import { NodeFailure, type RollRequest } from "../../lib/haproxy/protocol/control";
import { isDown, isDraining, isInRotation, isLastResort } from "../../lib/haproxy/serverStatus";
import type { Context } from "../../lib/provider/resourceType";
import { readRestart } from "../../lib/settings/restart";
import { suffixOf } from "../../lib/settings/nodeName";
import { readySecondsOf, type StepProperties } from "../inputs";
import { retryUntilDone, nameById, startBalancer } from "./balancer";
import { requireTemplatePort } from "./health/templatePort";
import { selectIfNew } from "./health/visitorCheck";
import {
  CanaryFailure,
  namesOf,
  type TrafficControl,
  type BalancerNodes,
  type WatchOptions,
} from "./stage";

const POLL_INTERVAL_MS = 500;
/** A drain fails after this long without a serving successor. HAProxy holds requests for 6 s, which leaves 4 s for `restore`. */
const UNSERVED_FOR_MS = 2000;
/** A balancer that has just started needs a moment. */
const VIEW_WITHIN_S = 10;

/** The words with which the released balancers warn of errors that the canary check cannot attribute. */
const CANARY_WARNING = "requests to the new version failed";

const EMPTY: BalancerNodes = { declared: [], serving: [] };

/** The traffic of a site without a balancer, which this update creates. */
export const NO_TRAFFIC: TrafficControl = {
  view: () => Promise.resolve(EMPTY),
  admit: () => Promise.resolve(),
  compare: () => Promise.resolve({ hasErrors: false }),
  drain: () => Promise.resolve(),
};

export function connectTraffic(step: StepProperties, context: Context): TrafficControl {
  const {
    balancer,
    __appPort: appPort,
    __currentPort: currentPort,
    __drainTimeout: drainTimeout,
    __suffix: suffix = "",
  } = step;

  /** Sends `roll`, and sends it again if the balancer restarts meanwhile, so that no check is skipped. */
  function roll(fields: Partial<RollRequest>, options: RollOptions = {}) {
    const { ids = {}, isUrgent, mayReject, seconds, signal = context.signal } = options;
    const request = {
      do: "roll" as const,
      arrived: [],
      leaving: [],
      health: step.__health,
      drainTimeout,
      stopAfter: step.__stopAfter,
      ...fields,
    };
    const findNewCheck = () =>
      selectIfNew(request.health, options.previousHealth ?? request.health);
    const timeout = seconds === undefined ? context.timeoutSeconds : seconds + drainTimeout;
    return retryUntilDone(
      { ...context, signal },
      { names: nameById(ids), appPort, currentPort, isUrgent, mayReject, findNewCheck },
      async (deadlineMs, send) => {
        if (!(await startBalancer(balancer, context))) throw new Error(`${balancer} was removed`);
        const readyMs = deadlineMs - 1000 * request.drainTimeout;
        return send(balancer, { ...request, deadlineMs, readyMs });
      },
      { seconds: timeout },
    );
  }

  /** @param mustBeHealthy whether to leave out the nodes that get requests only as a last resort */
  async function view(signal = context.signal, mustBeHealthy = false): Promise<BalancerNodes> {
    let result = EMPTY;
    await retryUntilDone(
      { ...context, signal },
      { names: {}, appPort },
      async (_, send) => {
        // In a migration, the original containers can have the ports of a stopped balancer.
        if (!(await startBalancer(balancer, context, !step.__isMigration))) return undefined;
        const outcome = await send(balancer, { do: "cluster" });
        if (!("done" in outcome)) return outcome;
        const { declared: allDeclared, servers } = outcome.cluster!;
        const declared = allDeclared.filter(({ name }) => suffixOf(name) === suffix);
        if (declared.length > 0 && !servers) return { unavailable: "HAProxy" };
        // A node in a canary check has the status DRAIN.
        const used = (servers ?? []).filter(
          (server, _i, all) =>
            isInRotation(server) ||
            isDraining(server) ||
            (!mustBeHealthy && isLastResort(server, all)),
        );
        const serving = declared.filter(({ name }) => used.some((server) => server.name === name));
        const hasOtherServices = declared.length < allDeclared.length;
        const failing = used.filter((server) => isDown(server) && server.check === "L7STS");
        result = {
          declared,
          serving: namesOf(serving),
          failing: namesOf(failing),
          hasOtherServices,
        };
        return undefined;
      },
      { seconds: VIEW_WITHIN_S },
    );
    return result;
  }

  /**
   * Waits for the end of a drain, and meanwhile watches the nodes that take over, such as the spare nodes.
   *
   * @throws NodeFailure if the balancer has these nodes, but none of them is healthy
   */
  async function requireSuccessor(
    watchedNodes: string[],
    drained: Promise<unknown>,
    signal: AbortSignal,
  ) {
    let isDrained = false;
    const drainEnd = drained.then(() => {
      isDrained = true;
    });
    let unservedSince: number | undefined;
    for (;;) {
      const pause = delay(POLL_INTERVAL_MS, undefined, { signal });
      // The end of the drain cuts only one pause short.
      await (isDrained && unservedSince ? pause : Promise.race([drainEnd, pause]));
      const isLastCheck = isDrained;
      const { declared, serving } = await view(signal, true);
      // The balancer ignores a service to which no route leads yet.
      const isKnown = declared.some(({ name }) => watchedNodes.includes(name));
      if (!isKnown || serving.some((name) => watchedNodes.includes(name))) {
        if (isLastCheck) return;
        unservedSince = undefined;
        continue;
      }
      unservedSince ??= Date.now();
      if (Date.now() - unservedSince >= UNSERVED_FOR_MS) {
        throw new NodeFailure(`${watchedNodes.join(", ")} stopped passing the health check`);
      }
    }
  }

  return {
    view,

    async admit(nodes, { health = step.__health, ...options }) {
      if (nodes.length > 0) await roll({ arrived: nodes, health }, options);
    },

    async compare(nodes, watch, replaces) {
      const compareSeconds = step.__compareSeconds;
      const isRestart = readRestart() !== undefined;
      const {
        healthyAt,
        warnings = [],
        worse,
      } = await roll(
        { arrived: nodes, replaces, compareSeconds, isRestart, patienceMs: watch.patienceMs },
        watch,
      );
      if (worse) throw new CanaryFailure(`the canary check failed: ${worse}`);
      const withinMs = 1000 * readySecondsOf(step, context);
      await requireTemplatePort(balancer, nodes, { withinMs, signal: context.signal });
      return { hasErrors: warnings.some((warning) => warning.includes(CANARY_WARNING)), healthyAt };
    },

    async drain(leaving, { successors = [], ids = {}, seconds = drainTimeout } = {}) {
      if (leaving.length === 0) return;
      const finished = new AbortController();
      const signal = AbortSignal.any([context.signal, finished.signal]);
      const watchedNodes = Object.keys(ids);
      // As long as no node has the new version, a failure of the successors rejects it.
      const options = { ids, signal, mayReject: step.__arrived.length === 0 };
      const drained = roll(
        { leaving, successors, watched: watchedNodes, drainTimeout: seconds },
        options,
      );
      const watching = watchedNodes.length > 0 && requireSuccessor(watchedNodes, drained, signal);
      await Promise.all([drained, watching]).finally(() => finished.abort());
    },
  };
}

interface RollOptions extends WatchOptions {
  /** Timeout for the health checks. */
  seconds?: number;
  signal?: AbortSignal;
}

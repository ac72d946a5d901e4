/**
 * The balancer's part of each phase. All of them are forms of the request `roll`, which every released balancer knows. An
 * older one ignores the newer fields: it makes a simpler canary check or none, and waits for streams as for requests.
 */
import { setTimeout as delay } from "node:timers/promises";
import type { RollRequest } from "../lib/haproxy/protocol/control";
import { suffixOf } from "../lib/settings/nodeName";
import { askUntilDone, nameById, startBalancer } from "./balancer";
import type { Context } from "../plugins/resourceType";
import type { Step } from "./inputs";
import { CanaryFailure, type Ids, type Traffic, type View } from "./rollout";

const LOOK_EVERY_MS = 500;
/** A drain fails if no successor has served for this long. Requests wait for a node for 6 s, and the restore needs the rest. */
const UNSERVED_FOR_MS = 2000;
/** A balancer that has just started needs a moment. */
const VIEW_WITHIN_S = 10;

const EMPTY: View = { declared: [], serving: [] };

/** The traffic of a site without a balancer, which this update creates. */
export const NO_TRAFFIC: Traffic = {
  view: () => Promise.resolve(EMPTY),
  admit: () => Promise.resolve(),
  compare: () => Promise.resolve(),
  drain: () => Promise.resolve(),
};

export function connectTraffic(step: Step, context: Context): Traffic {
  const {
    balancer,
    __appPort: appPort,
    __drainTimeout: drainTimeout,
    __suffix: suffix = "",
  } = step;

  /** Repeats the request if the balancer goes away meanwhile, so that no check is skipped. */
  function roll(parts: Partial<RollRequest>, options: RollOptions = {}) {
    const { ids = {}, isTrial, seconds, signal = context.signal } = options;
    const request = {
      do: "roll" as const,
      arrived: [],
      leaving: [],
      health: step.__health,
      drainTimeout,
      stopAfter: step.__stopAfter,
      ...parts,
    };
    const limit = seconds === undefined ? context.timeoutSeconds : seconds + drainTimeout;
    return askUntilDone(
      { ...context, signal },
      { names: nameById(ids), appPort, isTrial },
      async (deadlineMs, ask) => {
        if (!(await startBalancer(balancer, context))) throw new Error(`${balancer} was removed`);
        return ask(balancer, { ...request, deadlineMs });
      },
      { seconds: limit },
    );
  }

  async function view(signal = context.signal): Promise<View> {
    let seen = EMPTY;
    await askUntilDone(
      { ...context, signal },
      { names: {}, appPort },
      async (_, ask) => {
        // In a migration, the original containers can have the ports of a stopped balancer.
        if (!(await startBalancer(balancer, context, !step.__isMigration))) return undefined;
        const outcome = await ask(balancer, { do: "cluster" });
        if (!("done" in outcome)) return outcome;
        const { declared: all, servers } = outcome.cluster!;
        const declared = all.filter(({ name }) => suffixOf(name) === suffix);
        if (declared.length > 0 && !servers) return { unavailable: "HAProxy" };
        // A node in a canary check has the status DRAIN.
        const healthy = servers?.filter(({ status }) => /^(UP|DRAIN|no check)/.test(status)) ?? [];
        const serving = declared.filter(({ name }) => healthy.some((it) => it.name === name));
        seen = { declared, serving: serving.map(({ name }) => name) };
        return undefined;
      },
      { seconds: VIEW_WITHIN_S },
    );
    return seen;
  }

  /** Returns when the drain is over and one of the nodes still serves. */
  async function guard(nodes: string[], drained: Promise<unknown>, signal: AbortSignal) {
    let isDrained = false;
    const end = drained.then(() => (isDrained = true));
    let unservedSince: number | undefined;
    for (;;) {
      await Promise.race([end, delay(LOOK_EVERY_MS, undefined, { signal })]);
      const isLast = isDrained;
      const { declared, serving } = await view(signal);
      // The balancer ignores a service to which no route leads yet.
      const isKnown = declared.some(({ name }) => nodes.includes(name));
      if (!isKnown || serving.some((name) => nodes.includes(name))) {
        if (isLast) return;
        unservedSince = undefined;
      } else if (Date.now() - (unservedSince ??= Date.now()) >= UNSERVED_FOR_MS) {
        throw new Error(`${nodes.join(", ")} stopped passing the health check`);
      }
    }
  }

  return {
    view,

    async admit(arrived, { health = step.__health, ...options }) {
      if (arrived.length > 0) await roll({ arrived, health }, options);
    },

    async compare(arrived, ids, replaces) {
      const compareSeconds = step.__compareSeconds;
      const worse = await roll({ arrived, replaces, compareSeconds }, { ids, isTrial: true });
      if (worse) throw new CanaryFailure(`the canary check failed: ${worse}`);
    },

    async drain(leaving, { successors = [], ids = {}, seconds = drainTimeout } = {}) {
      if (leaving.length === 0) return;
      const over = new AbortController();
      const signal = AbortSignal.any([context.signal, over.signal]);
      const guarded = Object.keys(ids);
      const options = { ids, signal, isTrial: step.__arrived.length === 0 };
      const drained = roll({ leaving, successors, drainTimeout: seconds }, options);
      const guarding = guarded.length > 0 && guard(guarded, drained, signal);
      await Promise.all([drained, guarding]).finally(() => over.abort());
    },
  };
}

interface RollOptions {
  /** The containers to watch. */
  ids?: Ids;
  /** See Awaited. */
  isTrial?: boolean;
  /** Longest wait for the arrived nodes, s. */
  seconds?: number;
  signal?: AbortSignal;
}

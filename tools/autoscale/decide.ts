/**
 * The rule of Kubernetes' HorizontalPodAutoscaler:
 * https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/
 */

export interface Rule {
  /** Fewest and most nodes. */
  min: number;
  max: number;
  /** Share of a node's capacity that is used if the number of nodes is right, above 0 and at most 1. */
  target: number;
  /** Requests that one node handles at the same time. */
  capacity: number;
  /** The lab becomes smaller only if fewer nodes were enough for so long, ms. */
  windowMs: number;
}

/** What the autoscaler has seen once. */
export interface Moment {
  /** Clock time, ms. */
  at: number;
  /** Requests that the nodes answer or that wait for one. */
  load: number;
  nodes: number;
}

/** If the load differs from the target by at most this share, the number of nodes stays. */
const TOLERANCE = 0.1;

/** How many nodes the load needs, within the limits. */
export function recommend({ load, nodes }: Omit<Moment, "at">, rule: Rule): number {
  const { min, max, target, capacity } = rule;
  const share = load / (target * capacity * nodes);
  const isClose = Math.abs(share - 1) <= TOLERANCE;
  const wanted = isClose ? nodes : Math.ceil(load / (target * capacity));
  return Math.min(max, Math.max(min, wanted));
}

/** The load counts as rising if it was lower at some reading in this time. */
const RISING_WITHIN_MS = 10_000;

/** The moments since a time, and the last one before it, because there are no readings while an update runs. */
function listSince(moments: readonly Moment[], since: number): readonly Moment[] {
  const first = moments.findLastIndex(({ at }) => at <= since);
  return moments.slice(Math.max(0, first));
}

/**
 * Decides the next number of nodes. The lab grows at once, at most to double. It becomes smaller when every
 * recommendation of the window allows it, and never while the load rises.
 *
 * @param moments the newest last
 */
export function decide(moments: readonly Moment[], rule: Rule): number {
  const { at, load, nodes } = moments.at(-1)!;
  const window = listSince(moments, at - rule.windowMs);
  const needs = window.map((moment) => recommend(moment, rule));
  const needed = needs.at(-1)!;
  if (needed > nodes) return Math.max(rule.min, Math.min(needed, 2 * nodes));
  const isWindowComplete = window[0].at <= at - rule.windowMs;
  const isRising = listSince(moments, at - RISING_WITHIN_MS).some((earlier) => earlier.load < load);
  const enough = isWindowComplete && !isRising ? Math.max(...needs) : nodes;
  return Math.min(rule.max, nodes, enough);
}

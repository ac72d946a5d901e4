/**
 * The scaling algorithm of Kubernetes' HorizontalPodAutoscaler:
 * https://kubernetes.io/docs/tasks/run-application/horizontal-pod-autoscale/
 */

export interface ScalingRule {
  /** Minimum and maximum number of nodes. */
  min: number;
  max: number;
  /** Target utilization of a node's capacity, above 0 and at most 1. */
  target: number;
  /** Requests that one node handles at the same time. */
  capacity: number;
  /** The site scales down only after fewer nodes were enough for this long, ms. */
  windowMs: number;
}

/** One reading of the load. */
export interface LoadSample {
  /** Clock time, ms. */
  at: number;
  /** Active and queued requests. */
  load: number;
  nodes: number;
}

/** The number of nodes stays if the load differs from the target by at most this fraction. */
const TOLERANCE = 0.1;

/** How many nodes the load needs, within the limits. */
export function recommendNodeCount(
  { load, nodes }: Omit<LoadSample, "at">,
  rule: ScalingRule,
): number {
  const { min, max, target, capacity } = rule;
  const ratio = load / (target * capacity * nodes);
  const isWithinTolerance = Math.abs(ratio - 1) <= TOLERANCE;
  const wanted = isWithinTolerance ? nodes : Math.ceil(load / (target * capacity));
  return Math.min(max, Math.max(min, wanted));
}

/** The load counts as rising if any sample within this time was lower. */
const RISING_WITHIN_MS = 10_000;

/** The samples since a time, plus the last one before it, because no samples are taken during an update. */
function listSince(samples: readonly LoadSample[], since: number): readonly LoadSample[] {
  const first = samples.findLastIndex(({ at }) => at <= since);
  return samples.slice(Math.max(0, first));
}

/**
 * Decides the next number of nodes. The site scales up immediately, at most to twice its size. It scales down when
 * every recommendation in the window allows it, and never while the load rises.
 *
 * @param samples the newest last
 */
export function decideNodeCount(samples: readonly LoadSample[], rule: ScalingRule): number {
  const { at, load, nodes } = samples.at(-1)!;
  const window = listSince(samples, at - rule.windowMs);
  const recommendations = window.map((sample) => recommendNodeCount(sample, rule));
  const needed = recommendations.at(-1)!;
  if (needed > nodes) return Math.max(rule.min, Math.min(needed, 2 * nodes));
  const isWindowComplete = window[0].at <= at - rule.windowMs;
  const isRising = listSince(samples, at - RISING_WITHIN_MS).some((earlier) => earlier.load < load);
  const enough = isWindowComplete && !isRising ? Math.max(...recommendations) : nodes;
  return Math.min(rule.max, nodes, enough);
}

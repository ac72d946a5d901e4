/** How the last change of a node propagated through the parts of the site. */
import type { PropagationStop } from "./pageData";

/** The parts that report changes, in the order in which they notice a new node. */
const PARTS = ["container", "gossip", "/nodes", "cfg", "HAProxy"] as const;
export type ReportingPart = (typeof PARTS)[number];

/** Reports that are further apart than this belong to different changes. */
const SAME_CHANGE_MS = 10_000;

/**
 * @param details each part's current view of the node
 * @param times clock times at which the parts noticed their last change, ms
 * @param since clock time, ms
 * @returns the parts in the order in which they noticed the last change; empty if that change is older than `since`
 */
export function tracePropagation(
  details: Record<string, string>,
  times: Partial<Record<ReportingPart, number>>,
  since: number,
): PropagationStop[] {
  const stops = PARTS.flatMap((part) => {
    const at = times[part];
    return at === undefined ? [] : [{ part, says: details[part] ?? "-", at }];
  }).sort((a, b) => a.at - b.at);
  const first = stops.findLastIndex(
    ({ at }, i) => i === 0 || at > stops[i - 1].at + SAME_CHANGE_MS,
  );
  if (first === -1 || stops[first].at < since) return [];
  return stops.slice(first).map(({ at, ...stop }) => ({ ...stop, after: at - stops[first].at }));
}

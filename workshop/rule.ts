/**
 * Your rule for `npx scaling-lab blackfriday`, which asks it every second while it does not scale. This one is the rule of
 * `npx scaling-lab autoscale`. Choose other settings, or write a better rule.
 */
import { decide, type Moment } from "../tools/autoscale/decide";

/** 70 % of the capacity should be used. A node goes if fewer were enough for a minute, unless the load rises. */
const SETTINGS = { min: 2, max: 10, target: 0.7, capacity: 5, windowMs: 60_000 };

/**
 * @param moments what was seen so far, the newest last: the clock time `at` in ms, the number of `nodes`, and their `load`,
 *   which is the number of requests that they answer or that wait
 * @returns how many nodes there should be, from 1 to 10
 */
export function chooseNodes(moments: Moment[]): number {
  return decide(moments, SETTINGS);
}

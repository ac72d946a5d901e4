/**
 * Your rule for `npx scaling-lab blackfriday`, which calls it once per second, except while it is scaling. To begin
 * with, it is the rule of `npx scaling-lab autoscale`. Choose other settings, or write a better rule.
 */
import { decideNodeCount, type LoadSample } from "../tools/autoscale/decide";

/** Aim at 70 % utilization. Remove nodes only if fewer were enough for a minute and the load is not rising. */
const SETTINGS = { min: 2, max: 10, target: 0.7, capacity: 5, windowMs: 60_000 };

/**
 * @param moments the samples so far, newest last. Each has its time `at` in ms, the number of `nodes`, and the `load`:
 *   the number of requests that are in progress or queued.
 * @returns how many nodes there should be, from 1 to 10
 */
export function chooseNodes(moments: LoadSample[]): number {
  return decideNodeCount(moments, SETTINGS);
}

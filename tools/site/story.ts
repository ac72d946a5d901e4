/** The words in which `status` and the dashboard sum up the site. Pure functions. */
import type { LabNode } from "../../lib/status/nodes";
import { receivesRequests } from "../../lib/status/nodeState";
import { isRunning } from "../../lib/status/update";
import type { LabModel } from "./siteModel";

const formatNumber = (count: number, noun: string) => `${count} ${noun}${count === 1 ? "" : "s"}`;

/**
 * Counts the declared nodes, as in `2 of 3 nodes serve, plus 1 spare node`.
 *
 * @param object what they serve
 */
export function formatCount(nodes: LabNode[], object = ""): string {
  const countServing = (kind: LabNode["kind"]) =>
    nodes.filter((node) => node.kind === kind && receivesRequests(node)).length;
  const declared = nodes.filter(({ kind }) => !kind).length;
  const count = `${countServing(undefined)} of ${formatNumber(declared, "node")}`;
  const others = [
    { count: countServing("spare"), noun: "spare node" },
    { count: countServing("manual"), noun: "manually added node" },
  ]
    .filter(({ count }) => count > 0)
    .map(({ count, noun }) => formatNumber(count, noun));
  const sentence = [count, declared === 1 ? "serves" : "serve", object].join(" ").trim();
  return others.length > 0 ? `${sentence}, plus ${others.join(" and ")}` : sentence;
}

/** Whether no balancer is known to serve on the connected engine. Nothing is known about the nodes then. */
export const lacksBalancer = ({ balancers }: LabModel): boolean =>
  !balancers.some(({ state }) => state === "serving");

/** Whether visitors are known to get no response. A balancer that only fails to report can still serve. */
export const isOutage = (model: LabModel): boolean =>
  lacksBalancer(model) &&
  model.balancers.every(({ isDown, state }) => isDown || state === "running");

export function formatHeadline(model: LabModel): string {
  const { balancers, nodes, update } = model;
  if (!lacksBalancer(model)) return formatCount(nodes);
  if (isRunning(update) && balancers.some(({ state }) => state === "starting")) {
    return `The balancer ${update.step ? "is" : "may be"} starting`;
  }
  if (!isOutage(model)) return "The balancer does not respond";
  const hasOthers = balancers.some(({ state }) => state === "running");
  return hasOthers ? "The balancer of this machine is down" : "The site is down";
}

/** Whether nothing is known to be wrong, and a script that waits for the site can go on. */
export function isReady(model: LabModel): boolean {
  const { balancers, nodes, problems, update } = model;
  if (problems.length > 0 || lacksBalancer(model)) return false;
  // During a rollout, other nodes serve, or the balancer holds the requests.
  if (isRunning(update) && (update.rollout || nodes.some(receivesRequests))) return true;
  return ![...balancers, ...nodes].some(({ state }) => state === "starting");
}

/** The verdict at the end of an update. */
import { needsReload } from "../lib/haproxy/needsReload";
import { matchSiteServers } from "../lib/haproxy/siteServers";
import { listReplaced } from "../lib/provider/diff";
import type { Context } from "../lib/provider/resourceType";
import { readRestart } from "../lib/settings/restart";
import { compareNames } from "../lib/text/compareNames";
import { formatList } from "../lib/text/formatList";
import { WITH_ERRORS } from "../rollout/inputs";

/** The containers that serve a site, each as a string that changes when it is replaced. */
export interface Serving {
  /** By node name. */
  nodes: Record<string, string>;
  balancer?: string;
  /** haproxy.cfg. */
  text?: string;
  /** Changes with the other files that HAProxy reads only at a reload. */
  secrets?: string;
  /** Whether the update has replaced the haproxy.cfg of a failed one. */
  isReapplied?: boolean;
  /** The results of the rollout's steps. A step in an older state can lack one. */
  steps?: (string | null)[];
  /** Whether the check of the site has warned about a node. */
  hasWarned?: boolean;
}

const CANARY_ERRORS = "But the canary check saw errors.";
export const CANARY_CAVEAT = `${CANARY_ERRORS} To undo the release: npx scaling-lab rollback`;

/**
 * Such as `Done: added s3. All nodes are healthy.`
 *
 * @param last undefined for a new site
 * @param others clauses on changes besides those of the nodes and the balancer
 * @param caveats lines on what the update does not vouch for
 */
export function formatOutcome(
  last: Serving | undefined,
  next: Serving,
  others: string[] = [],
  caveats: string[] = [],
): string {
  const lines = [formatChanges(last, next, others), ...caveats];
  const results = (next.steps ?? []).filter((result) => !last?.steps?.includes(result));
  if (results.some((result) => result?.endsWith(WITH_ERRORS))) {
    lines.push(readRestart() ? CANARY_ERRORS : CANARY_CAVEAT);
  }
  return lines.join("\n");
}

function formatChanges(last: Serving | undefined, next: Serving, others: string[]): string {
  const names = Object.keys(next.nodes).sort(compareNames);
  const healthy = names.length > 1 ? "All nodes are healthy." : "The node is healthy.";
  const health = next.hasWarned ? "But not every node is healthy." : healthy;
  if (!last) return `Done${others.length > 0 ? `: ${others.join("; ")}` : ""}. ${health}`;

  const replaced = listReplaced(last.nodes, next.nodes).sort(compareNames);
  if (last.balancer !== next.balancer) replaced.unshift("the balancer");
  const changes = {
    added: names.filter((name) => !(name in last.nodes)),
    removed: Object.keys(last.nodes)
      .filter((name) => !(name in next.nodes))
      .sort(compareNames),
    replaced,
  };
  const clauses = Object.entries(changes)
    .filter(([, changed]) => changed.length > 0)
    .map(([verb, changed]) => `${verb} ${formatList(changed)}`);
  clauses.push(...others);
  if (last.balancer === next.balancer && hasReloaded(last, next)) clauses.push("reloaded HAProxy");
  else if (next.isReapplied) clauses.push("applied haproxy.cfg again");
  return `Done: ${clauses.join("; ") || "replaced no node"}. ${health}`;
}

function hasReloaded(last: Serving, next: Serving): boolean {
  if (last.secrets !== next.secrets) return true;
  const isNode = matchSiteServers(next.text ?? "", Object.keys(next.nodes));
  const replaced = listReplaced(last.nodes, next.nodes);
  return needsReload(last.text ?? "", next.text ?? "", isNode, replaced);
}

/** The sites whose update has steps after haproxy.cfg, each with its change of the nodes once these serve. */
const deferred = new Map<string, { last?: Serving; next?: Serving }>();

/** In your Pulumi program, the name of a resource begins with that of its site. */
const siteOf = ({ name }: Context) => name.replace(/[^-]*$/, "");

/** Logs the verdict, unless a later step can still fail the update. */
export function reportOutcome(context: Context, last: Serving | undefined, next: Serving): void {
  if (deferred.has(siteOf(context))) deferred.set(siteOf(context), { last, next });
  else context.log("info", formatOutcome(last, next));
}

/** Leaves the verdict to the step that calls {@link takeDeferredOutcome}. */
export function deferOutcome(context: Context): void {
  deferred.set(siteOf(context), {});
}

/** @returns undefined if there is nothing to say */
export function takeDeferredOutcome(
  context: Context,
  others: string[],
  caveats: string[],
): string | undefined {
  const { last, next } = deferred.get(siteOf(context)) ?? {};
  deferred.delete(siteOf(context));
  if (next) return formatOutcome(last, next, others, caveats);
  return others.length > 0 ? [`Done: ${others.join("; ")}.`, ...caveats].join("\n") : undefined;
}

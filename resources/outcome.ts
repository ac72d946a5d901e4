/** The verdict at the end of an update. */
import { listReplaced } from "../lib/provider/diff";
import { compareNames } from "../lib/text/compareNames";
import { formatList } from "../lib/text/formatList";

/** The containers that serve a site, each as a string that changes when it is replaced. */
export interface Serving {
  /** By node name. */
  nodes: Record<string, string>;
  balancer?: string;
}

/**
 * Such as `Done: added s3. All nodes are healthy.`
 *
 * @param last undefined for a new site
 */
export function formatOutcome(last: Serving | undefined, next: Serving): string {
  const names = Object.keys(next.nodes).sort(compareNames);
  const health = names.length > 1 ? "All nodes are healthy." : "The node is healthy.";
  if (!last) return `Done. ${health}`;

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
  return `Done: ${clauses.join("; ") || "replaced no node"}. ${health}`;
}

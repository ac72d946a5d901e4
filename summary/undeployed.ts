/** A restart gives the nodes their definition from the current files, so these have to be the deployed ones. */
import { renderHaproxyConfig } from "../lib/haproxy/render";
import { readTemplate } from "../lib/haproxy/template";
import { serversOf, type Topology } from "../lib/plan/topology";
import { refuse } from "../lib/settings/refuseIfAny";
import type { PlannedSite } from "../lib/site/planSite";
import { listDifferentKeys } from "../lib/state/digests";
import type { StackState } from "../lib/state/stackState";
import { formatShortList } from "../lib/text/formatList";
import { readProgramSources } from "./program";
import {
  listChangedSources,
  mergeSources,
  readSettingSources,
  type SettingSources,
} from "./sources";
import { findRecordedSources } from "./state";

/**
 * The files from which images are built do not count, because a restart builds nothing.
 *
 * @param sources settings outside of the stack's configuration
 * @throws pulumi.RunError in a restart, if anything else has changed since the last successful update
 */
export function refuseRestartIfUndeployed(
  { config, recorded, topology }: Pick<PlannedSite, "config" | "recorded" | "topology">,
  sources?: SettingSources,
): void {
  if (!config.restarted) return;
  const deploy = `npx pulumi up --stack ${config.stack}`;
  const last = findRecordedSources(recorded);
  if (!last?.program) {
    refuse(
      `an older version of this program deployed the site; update it first with:\n  ${deploy}`,
    );
  }
  const settings = mergeSources(readSettingSources(config), sources);
  const program = readProgramSources(config);
  const changes = [
    // A restart has its own version, whatever that setting says.
    ...listChangedSources(last.settings, settings).filter((name) => name !== "rollback"),
    ...listDifferentKeys(last.program.templates, program.templates),
    ...listDifferentKeys(last.program.code, program.code),
  ];
  // The file also follows from the configuration of a proxy in front, and from the template of an upgraded package.
  if (changes.length === 0 && !hasSameHaproxyConfig(recorded, topology))
    changes.push("haproxy.cfg");
  if (changes.length === 0) return;
  refuse(
    `these changes are not deployed: ${formatShortList(changes)}`,
    `Undo them, or deploy them first with: ${deploy}`,
  );
}

function hasSameHaproxyConfig({ proxy, template }: StackState, topology: Topology): boolean {
  const nodes = serversOf(topology);
  const next = renderHaproxyConfig(readTemplate(), topology.balancer.proxy, nodes);
  return renderHaproxyConfig(template!, proxy!, nodes) === next;
}

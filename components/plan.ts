import type * as pulumi from "@pulumi/pulumi";
import { buildDeclaration } from "../lib/plan/declaration";
import { planTopology } from "../lib/plan/planTopology";
import { serversOf } from "../lib/plan/topology";
import type { LabConfig } from "../lib/settings/labConfig";
import { planSite } from "../lib/site/planSite";
import type { StackState } from "../lib/state/stackState";
import { assumeHealthy } from "../rollout/checks/assumeHealthy";
import { inspectEngine } from "../rollout/checks/inspectEngine";
import { planRollout } from "../rollout/plan";
import { refuseRestartIfUndeployed } from "../summary/undeployed";

/**
 * Turns the config into the plain data from which index.ts declares the lab.
 *
 * Most Pulumi programs read neither their state nor the engine. The lab reads both, because Pulumi alone would notice a
 * port in use only after it has deleted the old container, and would not notice a stopped node at all.
 *
 * @throws pulumi.RunError with all conflicts, before anything changes
 */
export async function planLab(config: LabConfig, state: StackState, parent?: pulumi.Resource) {
  const site = await planSite(
    config,
    state,
    { plan: planTopology, inspect: inspectEngine, assume: assumeHealthy },
    parent,
  );
  refuseRestartIfUndeployed(site);
  const { topology } = site;
  return {
    ...site,
    rollout: planRollout(site),
    declaration: buildDeclaration(topology, serversOf(topology)),
  };
}

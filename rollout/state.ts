/** What Pulumi's state records about the rollouts of a site. */
import { createLookup, type Recorded } from "../lib/state/lookup";
import type { SpareNodesInputs } from "./inputs";

const listStored = createLookup<{
  SpareNodes: Pick<SpareNodesInputs, "__path" | "__suffix" | "balancer">;
}>();

/** For each service with proxies in front of it: the path on which visitors reach its balancer. */
export const listVisitorPaths = (state: Recorded) =>
  listStored(state, "SpareNodes").flatMap(({ __path: path, __suffix: suffix, balancer }) =>
    path ? [{ path, suffix, balancer }] : [],
  );

import type { HealthCheck } from "../../settings/version";
import type { ProxyNode } from "../render";

/** Health checks that a temporary container of the balancer's image runs before the balancer exists. */
export interface Probe {
  nodes: ProxyNode[];
  health: HealthCheck;
}

/** Exit codes of the probe container. Node.js itself uses 1 for an unexpected error. */
export const PROBE_EXIT = { healthy: 0, notYet: 20, hopeless: 21 } as const;

import type { HealthCheck } from "../../settings/version";
import type { ProxyNode } from "../render";

/** The health checks that the balancer's image makes in a container of its own, before there is a balancer. */
export interface Probe {
  nodes: ProxyNode[];
  health: HealthCheck;
}

/** Exit codes of that container. Node.js itself uses 1 for an unexpected error. */
export const PROBE_EXIT = { healthy: 0, notYet: 20, hopeless: 21 } as const;

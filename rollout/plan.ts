/** Collects the settings and findings that decide how a new version replaces the nodes of one service. */
import type { BackendFindings, ContainerNames } from "../lib/checks/host";
import { healthOf } from "../lib/haproxy/render";
import type { App } from "../lib/plan/app";
import { planHealthCheck } from "../lib/plan/healthCheck";
import { isRollback } from "../lib/settings/labConfig";
import type { FoundBackend, PlannedSite } from "../lib/site/planSite";
import type { StackState } from "../lib/state/stackState";
import { findPendingEdit } from "./checks/pendingEdit";
import { groupCountOf } from "./checks/planSpares";
import type { PassedCheck, PendingEdit } from "./inputs";
import { choosePatience, readySeconds } from "./readySeconds";

export interface RolloutPlan extends Pick<
  BackendFindings,
  "nodesWithContainer" | "originalContainers" | "spares" | "stopsOriginalsFirst"
> {
  /** Such as `.api` for the names of a routed service's steps; empty for the web service. */
  suffix: string;
  /** How the balancer reaches the nodes and checks their health. */
  app: Pick<App, "currentPort" | "hasAgent" | "health" | "port">;
  lastCheck?: PassedCheck;
  /** See `SurgeInputs`. */
  patienceMs?: number;
  pendingEdit?: PendingEdit;
  /** Clauses on what the update takes from the previous version before the rollout; absent if there is nothing. */
  outages?: string[];
  /** The names of the nodes in the topology. */
  nodeNames: string[];
  /** Name of the balancer's container. */
  balancer: string;
  /** Nodes that have a container, but are no longer declared. */
  surplus: ContainerNames;
  /** Nodes that serve, but are missing from a stale state. */
  unrecorded: string[];
  /** Whether any service of the site still runs in the original containers of `docker compose up`. */
  isMigration: boolean;
  /** Whether `npx scaling-lab restart` replaces the nodes, although their version is the same. */
  isRestart: boolean;
  /** For `splitIntoGroups`. */
  groupCount: number;
  /** The settings with these names; see docs/reference.md. */
  compareSeconds: number;
  drainTimeout: number;
  stopAfter: number;
  /** Time limit of one step: `readyTimeout` plus `drainTimeout`. The balancer subtracts the latter for its health wait. */
  timeoutSeconds: number;
}

/** @param backend by default the web service, which an update replaces last */
export function planRollout(
  { backends, config, findings, recorded, topology }: PlannedSite,
  backend: FoundBackend = backends.at(-1)!,
): RolloutPlan {
  const { app, nodesWithContainer, originalContainers, service, spares, surplus } = backend;
  const suffix = service && `.${service}`;
  return {
    suffix,
    app: { ...app, health: planHealthCheck(backend.config, app) },
    lastCheck: findLastCheck(recorded, backend.nodes[0].name),
    patienceMs: choosePatience(backend.config, recorded.startTimes?.[backend.nodes[0].name]),
    pendingEdit: findPendingEdit(topology, recorded),
    nodeNames: backend.nodes.map(({ name }) => name),
    balancer: topology.balancer.containerName,
    originalContainers,
    stopsOriginalsFirst: backend.stopsOriginalsFirst,
    nodesWithContainer,
    spares,
    surplus,
    unrecorded: findings.unrecorded,
    isMigration: backends.some((other) => other.originalContainers.length > 0),
    isRestart: config.restarted?.includes(suffix) ?? false,
    groupCount: groupCountOf(backend),
    // A rollback is urgent, so it skips the canary check.
    compareSeconds: isRollback(config) ? 0 : config.compareSeconds,
    drainTimeout: topology.drainTimeout,
    stopAfter: config.stopAfter,
    timeoutSeconds: readySeconds(backend.config, app) + topology.drainTimeout,
  };
}

function findLastCheck({ nodeIds, proxy }: StackState, node: string): PassedCheck | undefined {
  const id = nodeIds?.[node];
  // The oldest states have no `others`.
  return id && proxy?.others ? { health: healthOf(proxy, node), id, node } : undefined;
}

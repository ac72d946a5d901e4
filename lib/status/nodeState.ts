/** Determines the state of one web node or balancer of the running site. Pure functions. */
import { commandToStart, STOPPED_STATES } from "../engine/containerState";
import {
  commandToRenewTasks,
  isLostByDns,
  LOST_BY_DNS,
  pathOf,
  type ClusterView,
} from "../haproxy/protocol/control";
import type { LabContainer } from "./containers";
import {
  formatCheckResult,
  isDown,
  isInRotation,
  isLastResort,
  isUp,
  type ServerStatus,
} from "../haproxy/serverStatus";
import { isRunning, type SiteUpdate } from "./update";

export type NodeServingState =
  /** The node receives requests. */
  | "serving"
  /** The node has the new version, and gets a part of the requests during a canary check. */
  | "canary"
  /** A balancer on another engine, of which only Swarm's report is known. */
  | "running"
  /** The node has not passed a health check yet. It started less than 10 s ago, or an update is starting it. */
  | "starting"
  /** The node's health check times out, but it receives requests, because no other node is healthy. */
  | "busy"
  /** The node runs, but fails its health check. */
  | "failing"
  /** Somebody took the node out of rotation with HAProxy's admin CLI. */
  | "maintenance"
  /** The node is draining: the balancer sends no new requests and waits for the open ones. */
  | "leaving"
  /** The node runs, but the balancer does not use it: an update is about to add or remove it. */
  | "idle"
  | "stopped"
  | "paused"
  /** The node is declared, but has no container. */
  | "missing"
  | "unknown";

export interface NodeAssessment {
  state: NodeServingState;
  /** Why the node does not serve. */
  reason?: string;
  /** The command that fixes the problem or shows its cause. A state without a command is not a problem. */
  command?: string;
  /** Whether the node receives requests despite its failed health check, because no other node is healthy. */
  isLastResort?: boolean;
  keepsCrashing?: boolean;
  /** For a balancer: whether it is known not to serve. */
  isDown?: boolean;
}

/** An assessment, with the container whose log shows the cause if nothing else explains the problem. */
export type Diagnosis = NodeAssessment & { logOf?: LabContainer };

export const receivesRequests = ({ state, isLastResort = false }: NodeAssessment) =>
  state === "serving" || state === "canary" || isLastResort;

/** What the parts of the site know about one node. */
export interface NodeFacts {
  container?: LabContainer;
  /** The node's server in HAProxy. */
  server?: ServerStatus;
  isInConfig: boolean;
  isDeclared: boolean;
  isManuallyAdded: boolean;
  /** The node's gossip status, if it has ever joined. */
  gossip?: string;
  /** Whether the node's agent has just left the cluster, as after `docker stop`. */
  hasJustLeft?: boolean;
}

export const commandToRepair = (stack: string) => `npx pulumi up --refresh --stack ${stack}`;

export const commandToShowLog = ({ containerName, engine }: LabContainer) =>
  `docker ${engine ? "service " : ""}logs ${containerName}`;

const referToLog = (container: LabContainer) => ({
  command: commandToShowLog(container),
  logOf: container,
});

/** Matches Docker's status text for an uptime below 10 s. */
export const isJustStarted = ({ status = "" }: LabContainer) =>
  /^Up (Less than a|\d) second/.test(status);

/** Whether a container exited at least 10 s ago. Whoever replaces a container removes the old one at once. */
export const isLongStopped = ({ state, status = "" }: Pick<LabContainer, "state" | "status">) =>
  state === "exited" && !/\) (Less than a|\d) second/.test(status);

/** What is known about the site as a whole. */
export interface SiteFacts {
  stack: string;
  /** Undefined if the balancer does not respond. */
  cluster?: ClusterView;
  update?: SiteUpdate;
  /** From this time on, a further crash counts even if the container serves again. Only an update judges so strictly. */
  healthyAt?: number;
}

const hasCrashedRepeatedly = ({ restartCount = 0 }: LabContainer) => restartCount > 1;

/** A container that serves right now keeps crashing too if it has done so again since its health check. */
const hasCrashedAgain = (container: LabContainer, { healthyAt = Infinity }: SiteFacts) =>
  hasCrashedRepeatedly(container) &&
  isJustStarted(container) &&
  (container.exitedAt ?? 0) > healthyAt;

const judgeCrashing = (container: LabContainer): Diagnosis => ({
  state: "failing",
  reason: "it keeps crashing",
  keepsCrashing: true,
  ...referToLog(container),
});

export function assessBalancer(container: LabContainer, site: SiteFacts): Diagnosis {
  const { cluster, stack, update } = site;
  // The site is down, and `up` would have to wait for the update that runs.
  if (container.state === "exited" && isRunning(update)) {
    return { state: "stopped", command: `docker start ${container.containerName}` };
  }
  if (container.state !== "running") return judgeStopped(container, stack);
  if (container.isElsewhere) return { state: "running" };
  if (hasCrashedAgain(container, site)) return judgeCrashing(container);
  if (cluster?.servers) return { state: "serving" };
  const reason = cluster ? "HAProxy does not run" : "it does not respond";
  return { state: "failing", reason, ...referToLog(container) };
}

/** @param container a container that is not running */
function judgeStopped(container: LabContainer, stack: string): Diagnosis {
  const { containerName, state } = container;
  if (STOPPED_STATES.includes(state)) {
    const command = commandToStart(containerName, state, stack);
    return { state: state === "paused" ? "paused" : "stopped", command };
  }
  if (state === "restarting" && hasCrashedRepeatedly(container)) return judgeCrashing(container);
  const reason = `its container is ${state}`;
  const isFailing = ["restarting", "failed", "rejected"].includes(state);
  if (isFailing) return { state: "failing", reason, ...referToLog(container) };
  // A Swarm task passes through other states before `running`.
  return { state: "starting", reason };
}

export function assessNode(facts: NodeFacts, site: SiteFacts): Diagnosis {
  const { cluster, stack } = site;
  const { container, server, isInConfig, isDeclared, isManuallyAdded, gossip } = facts;
  const repair = commandToRepair(stack);
  if (container === undefined && isDeclared) {
    return { state: "missing", reason: "its container was removed", command: repair };
  }
  if (container && container.state !== "running") {
    const judged = judgeStopped(container, stack);
    return isDeclared ? judged : { state: judged.state, reason: judged.reason };
  }
  if (container && hasCrashedAgain(container, site)) return judgeCrashing(container);
  if (!cluster?.servers) return { state: "unknown", reason: "HAProxy does not respond" };
  if (server && isUp(server) && container?.status?.includes("(unhealthy)")) {
    const command = `docker inspect --format '{{json .State.Health.Log}}' ${container.containerName}`;
    return {
      state: "serving",
      reason: "Docker reports it as unhealthy, because it fails its own healthcheck",
      command,
    };
  }
  if (server && isUp(server)) return { state: "serving" };
  // A rollout turns off a check that the new version may fail, and only a successful update turns on the new one.
  if (server && isInRotation(server)) {
    const reason = "its health check is off until an update succeeds";
    return { state: "serving", reason, command: `npx pulumi up --stack ${stack}` };
  }
  if (container?.task && isLostByDns(cluster, [container.address])) {
    const command = commandToRenewTasks(container.containerName);
    return { state: "failing", reason: LOST_BY_DNS, command };
  }
  const reason = server
    ? formatCheckResult(server, pathOf(cluster, server.name))
    : "it is not in haproxy.cfg";
  if (server && !isDown(server)) {
    return isInConfig
      ? { state: "maintenance", reason, command: repair }
      : { state: "leaving", reason: "it finishes its open requests" };
  }
  if (!container) {
    const command = `npx scaling-lab status --details --stack ${stack}`;
    return { state: "unknown", reason: "it has no container of the site", command };
  }
  // An update takes a node out of rotation before replacing it.
  if (!server && !isDeclared && (!isManuallyAdded || container.isSpare)) {
    const isManaged = container.origin === "pulumi" || container.isSpare;
    return { state: "idle", reason: isManaged ? "its update is not finished" : reason };
  }
  const isNew = isJustStarted(container);
  if (isNew && hasCrashedRepeatedly(container)) return judgeCrashing(container);
  if (isNew) return { state: "starting", reason };
  if (facts.hasJustLeft) return { state: "leaving", reason: "it finishes its open requests" };
  if (server && isLastResort(server, cluster.servers)) {
    return {
      state: server.check === "L7TOUT" ? "busy" : "failing",
      reason: `${reason}; it still gets requests, because no other node is healthy`,
      ...referToLog(container),
      isLastResort: true,
    };
  }
  if (isManuallyAdded && !server && [undefined, "alive"].includes(gossip)) {
    const { containerName, name } = container;
    const command = `docker rm -f ${containerName} && npx scaling-lab node add ${name} --stack ${stack}`;
    const reason = gossip
      ? "its address is outside the range for manually added nodes"
      : "it was started without the site's gossip key";
    return { state: "failing", reason, command };
  }
  return { state: "failing", reason, ...referToLog(container) };
}

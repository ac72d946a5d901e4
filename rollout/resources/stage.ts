/** The data that the phases of a stage work on, and the interfaces through which they act. */
import { NodeFailure } from "../../lib/haproxy/protocol/control";
import type { DeclaredNode } from "../../lib/haproxy/protocol/declaration";
import type { UpdateFailure } from "../../lib/haproxy/protocol/update";
import type { CurrentPort } from "../../lib/plan/app";
import type { HealthCheck } from "../../lib/settings/version";
import type { PendingEdit } from "../inputs";
import type { PathResults } from "../visitorPath";
import type { WatchTargets } from "./health/watch";
import type { Phase, Stage } from "./machine";

/** Container ids by node name. */
export type ContainerIds = Record<string, string>;

/** The nodes of a service in the balancer. */
export interface BalancerNodes {
  declared: DeclaredNode[];
  /** Names of the declared nodes that pass their health check. */
  serving: string[];
  /** Names of the nodes in `serving` whose check returns an error. They get requests only as a last resort. */
  failing?: string[];
  /** Whether the balancer also has nodes of other services, which have their own rollouts. */
  hasOtherServices?: boolean;
}

/** One stage of a rollout. Nodes are given by their names. */
export interface StageState {
  stage: Stage;
  /** The nodes that have the new version, or get it in the phase `surge`. */
  successors: DeclaredNode[];
  /** The containers of the successors. `surge` sets this to the containers that it starts. */
  ids: ContainerIds;
  /** The nodes that get no more requests after the phase `drain`. */
  leaving: string[];
  /** The spare nodes that exist before this stage. Spare nodes that `surge` starts are in `successors`. */
  sparesBefore: string[];
  /** The balancer before this stage. */
  before: BalancerNodes;
  /** The health check of the nodes that leave. */
  previousHealth: HealthCheck;
  /** Set in a first stage, whose successors run with the previous haproxy.cfg. */
  pendingEdit?: PendingEdit;
  /** Set in a first stage; see `RolloutPlan`. */
  outages?: string[];
  /** Set in a first stage of a rollback. */
  currentPort?: CurrentPort;
  /** Set in a first stage; see `SurgeInputs`. */
  patienceMs?: number;
  /** The checks that the previous version has passed in the phase `baseline`. */
  gates?: Gates;
  /** How long the first successor took from its start until it served, ms. */
  startMs?: number;
  /** Whether the canary check has passed with a warning of errors. */
  hasErrors?: boolean;
  /** Whether Pulumi adopts the containers that `surge` starts in place. Otherwise, Pulumi creates them again. */
  isAdopted?: boolean;
  /** Names of the containers of `docker compose up` that the nodes replace. */
  originals?: string[];
  /** How the site responded through its proxies before the switch. */
  visited?: PathResults;
}

/** The checks that a new version has to pass besides the balancer's health check. */
export interface Gates {
  /** The `healthcheck` of the compose file or the image. */
  healthcheck: boolean;
  /** The redirects of the balancer's health check do not end in an error. */
  redirects: boolean;
}

export interface Failure {
  phase: Phase;
  error: Error;
  /** Whether Pulumi is exiting, so that little time is left. */
  isInterruption: boolean;
}

export interface WatchOptions extends Pick<WatchTargets, "isUrgent" | "mayReject"> {
  /** The containers to watch. If one of them exits, the wait fails. */
  ids?: ContainerIds;
  /** The check that the previous version has passed. */
  previousHealth?: HealthCheck;
  /** See `RollRequest`. */
  patienceMs?: number;
}

export interface AdmitOptions extends WatchOptions {
  /** By default, the health check of the new version. */
  health?: HealthCheck;
  /** The timeout. By default, `readyTimeout`. */
  seconds?: number;
}

/** The balancer. Without one, there is nothing to wait for, and no node serves. */
export interface TrafficControl {
  view: () => Promise<BalancerNodes>;
  /** Sends requests to the nodes, and waits until all have passed a new health check. */
  admit(nodes: DeclaredNode[], options: AdmitOptions): Promise<void>;
  /**
   * Like `admit`, followed by the canary check.
   *
   * @param replaces nodes whose sticky clients take part
   * @returns whether the check has warned of errors, and when the nodes were healthy, on the engine's clock
   */
  compare(
    nodes: DeclaredNode[],
    watch: WatchOptions,
    replaces: string[],
  ): Promise<{ hasErrors: boolean; healthyAt?: number }>;
  /**
   * Takes nodes out of the balancer, and waits for their open requests.
   *
   * @param successors nodes that take over the sticky clients
   * @param ids containers that must keep serving: the drain fails if one of them stops, or if none is healthy
   * @param seconds the timeout; by default, `drainTimeout`
   */
  drain(
    nodes: string[],
    options?: { successors?: string[]; ids?: ContainerIds; seconds?: number },
  ): Promise<void>;
}

export interface NodeContainer {
  id: string;
  isRunning: boolean;
  /** A timestamp on the engine's clock, ms. */
  startedAt?: number;
  /** Whether its `healthcheck` asks for time to start. */
  hasStartPeriod?: boolean;
}

/** The containers of the nodes. */
export interface Containers {
  /** @returns undefined if the node has no container */
  inspect(node: string): Promise<NodeContainer | undefined>;
  /** Starts the containers that try the new version. */
  surge(): Promise<ContainerIds>;
  /** Starts an existing container again. */
  start(node: string): Promise<void>;
  /** Stops a container with a grace period of one second, and without its hooks. */
  stopQuickly(node: string): Promise<void>;
  /** Stops the containers, each with its grace period, and removes them. Skips containers without the site's label. */
  remove(nodes: string[]): Promise<void>;
  /** Like `remove`, for containers that the checks have attributed to the site. The oldest ones have no such label. */
  removeDrained(nodes: string[]): Promise<void>;
  /** @returns the file with the logs; undefined if they are empty */
  saveLogs(nodes: string[]): Promise<string | undefined>;
  /** The last lines of a node's log. */
  readLog(node: string): Promise<string[]>;
  /** Whether the containers of `surge` may have to wait for a database or a job that this update has started. */
  isServicePending(): Promise<boolean>;
  park(nodes: string[]): Promise<void>;
  /** Does nothing for a node without a parked container. */
  unpark(nodes: string[]): Promise<void>;
  discardParked(nodes: string[]): Promise<void>;
}

/** The containers of `docker compose up`. */
export interface Originals {
  /**
   * Waits until the nodes pass a health check that needs no balancer.
   *
   * @param isSiteDown whether to give up on a node that keeps crashing, and otherwise after `readyTimeout`
   */
  probe(nodes: DeclaredNode[], ids: ContainerIds, isSiteDown: boolean): Promise<void>;
  /** Requests the site through the proxies in front of it. */
  visit(): Promise<PathResults>;
  stop(names: string[]): Promise<void>;
  /** Repeats the requests of `visit`. @throws Error if one of them no longer works */
  confirm(before: PathResults): Promise<void>;
  /** Also stops the site's containers that have taken their ports. */
  restore(names: string[]): Promise<void>;
  listRunning(names: string[]): Promise<string[]>;
}

/** Runs the checks of {@link Gates}. Each version runs its own test, and follows its own redirects. */
export interface Examiner {
  /** @param health the check whose redirects count */
  findPassed(serving: DeclaredNode, health: HealthCheck): Promise<Gates>;
  /**
   * @param isAdmitted whether the node serves already. It may be busy then, so it needs no further health check.
   * @throws NodeFailure if the node does not pass one of these checks in time
   */
  require(
    gates: Gates,
    node: DeclaredNode,
    watch: WatchOptions,
    isAdmitted: boolean,
  ): Promise<void>;
}

export interface RolloutTools {
  examiner: Examiner;
  traffic: TrafficControl;
  containers: Containers;
  originals: Originals;
  /** Shows a line to the user. Pulumi shows an ephemeral line only as progress, and repeats any other line at the end. */
  logInfo: (line: string, ephemeral?: boolean) => void;
  showHeadline: (text: string) => void;
  /** Tells `status` and the dashboard; see progress.ts. */
  reportPhase: (phase: Phase, state: StageState) => Promise<void>;
  reportFailure: (kind: UpdateFailure["kind"], reason?: string) => void;
}

/** The canary check has failed: visitors get worse responses from the new version than from the current one. */
export class CanaryFailure extends NodeFailure {}

/** The new version passes the balancer's health check, but not one of the {@link Gates}. */
export class GateFailure extends NodeFailure {}

export const namesOf = (nodes: { name: string }[]) => nodes.map(({ name }) => name);

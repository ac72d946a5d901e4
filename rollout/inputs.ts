/**
 * What components/ sends to resources/: the inputs of the two resource types of a rollout. States store these names, so
 * some differ from the terms in the code. A preview hides inputs that begin with two underscores.
 */
import type * as pulumi from "@pulumi/pulumi";
import type { ContainerNames } from "../lib/checks/host";
import { prefixOf } from "../lib/engine/containerName";
import type { Hooks } from "../lib/engine/lifecycle";
import type { DeclaredNode } from "../lib/haproxy/protocol/declaration";
import type { CurrentPort } from "../lib/plan/app";
import { BALANCER_NAME } from "../lib/plan/topology";
import type { HealthCheck } from "../lib/settings/version";
import type { VisitorPath } from "./visitorPath";

/** The inputs that both resource types share. */
export interface StepInputs {
  /** Name, not id, of the balancer's container: the balancer is replaced after the nodes. */
  balancer: string;
  __labId: pulumi.Input<string>;
  /** The successors: the nodes that earlier stages have replaced. */
  __arrived: DeclaredNode[];
  /** Container ids of the nodes in `__arrived`, by node name. */
  __containers: Record<string, pulumi.Input<string>>;
  __health: HealthCheck;
  __appPort: number;
  /** Present in a rollback. */
  __currentPort?: CurrentPort;
  __drainTimeout: number;
  __compareSeconds?: number;
  __stopAfter?: number;
  /** Suffix of the node names of another service; see nodeName.ts. Absent for the service that visitors open. */
  __suffix?: string;
  /** Present if containers of `docker compose up` still run a service of the site. */
  __isMigration?: true;
}

export type StepProperties = pulumi.Unwrap<StepInputs>;

/** The health check in the last haproxy.cfg that was applied, and a container that has passed it. */
export interface PassedCheck {
  health: HealthCheck;
  node: string;
  id: string;
}

/** The successors that the phase `surge` starts, with the settings of their containers. */
export interface SurgeInputs {
  nodes: { name: string; address: string; hasAgent: boolean; container: { name: string } }[];
  /** Set if there are no spare nodes. The first group then tries the new version itself, with its old nodes parked. */
  inPlace?: true;
  /** Set if Pulumi adopts the containers that were started in place, instead of creating them again. */
  isAdopted?: true;
  lastCheck?: PassedCheck;
  /** How long a new version may return errors at least before stop-first rejects it; absent if it gets the whole timeout. */
  patienceMs?: number;
  warning?: string;
  pendingEdit?: PendingEdit;
  /** See `RolloutPlan`. */
  outages?: string[];
}

/** An edit of haproxy.cfg, which the balancer gets only after the rollout. */
export interface PendingEdit {
  /** The template, or the file of `haproxyLines`. */
  files: string[];
  /** Whether a spare balancer would refuse a bad edit, instead of only warning. */
  canBeRefused: boolean;
}

/** What a step needs for its part of a migration. */
export interface MigrationInputs {
  /** Names of the containers that run the service for the user's `docker compose up`; absent if there are none. */
  former?: string[];
  /** The balancer's image, which runs the health checks of a migration. */
  __probeImage?: pulumi.Input<string>;
  /** The hooks of the service in the compose file, for the containers in `former`. */
  __hooks?: pulumi.Input<Hooks>;
  /** The proxies in front of the service, which a migration and `start` try. */
  __path?: VisitorPath;
}

/** `lab:index:RollingStep`: one group. The first one also stops original containers that must not run beside a node. */
export interface RollingStepInputs extends StepInputs, MigrationInputs {
  /** All nodes of the service; set together with `former`. */
  __nodes?: DeclaredNode[];
  /** Digest of everything that makes a new container necessary, by node name. */
  versions: pulumi.Input<Record<string, string>>;
  /** Names of the group's nodes that had a container before this update, in any state. */
  __existing: string[];
  /** Set only for the first group. */
  __spares?: SurgeInputs;
  /** Containers of nodes that are no longer declared. They leave first, as they can hold a lock or a port. */
  surplus?: ContainerNames;
  /** The group's nodes that serve, but are missing from a stale state. Nothing says which version they run. */
  unrecorded?: string[];
  /** Set if Pulumi replaces the group's nodes although their version is the same. */
  restart?: true;
}

export type GroupProperties = pulumi.Unwrap<RollingStepInputs>;

/** `lab:index:SpareNodes`: the last stage, and a migration. */
export interface SpareNodesInputs extends StepInputs, MigrationInputs {
  /** Names of the spare nodes that an interrupted update has left behind. */
  left: string[];
  /** Results of the other steps. */
  __steps: pulumi.Input<string>[];
}

/** The provider functions of resources/guard.ts, by the hook that calls them. */
export const GUARD = {
  beforeCreate: "lab:index:beforeNodeCreate",
  afterCreate: "lab:index:afterNodeCreate",
};

/** What the program tells the guard about a node that Pulumi creates. */
export interface GuardInputs {
  node: DeclaredNode;
  /** The node's step, as if it were the first one and had only this node. Absent if the node has no container. */
  step?: RollingStepInputs;
  /** Whether the first step has seen the version that the node gets. */
  isChecked: pulumi.Input<boolean>;
}

/** `id` is the id of the node's next container, once it exists. */
export type GuardRequest = pulumi.Unwrap<GuardInputs> & { id?: string };

/** The provider functions of resources/progress.ts. */
export const PROGRESS = {
  begin: "lab:index:beginUpdate",
  complete: "lab:index:completeUpdate",
};

export interface ProgressRequest {
  /** Name of the balancer's container, or on a Swarm of its service. */
  balancer: string;
  isOnSwarm?: boolean;
  /** Name of the site's component in your Pulumi program. */
  site?: string;
}

/** Ends the result of a step whose canary check has passed with a warning of errors, so that the verdict can say so. */
export const WITH_ERRORS = " with errors";

/** The part of a step's time limit in which its nodes have to become healthy. */
export const readySecondsOf = (
  step: StepProperties,
  { timeoutSeconds }: { timeoutSeconds: number },
) => timeoutSeconds - step.__drainTimeout;

/** Identifies a service among all sites of a program. */
export const serviceKeyOf = ({
  balancer,
  __suffix: suffix = "",
}: Pick<StepProperties, "balancer" | "__suffix">) => balancer + suffix;

/** Name of a node's container, or of another container of the site. */
export const containerNameOf = ({ balancer }: Pick<StepProperties, "balancer">, node: string) =>
  prefixOf(balancer, BALANCER_NAME) + node;

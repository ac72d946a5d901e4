/** The inputs of the two resource types of a rollout. A preview hides inputs that begin with two underscores. */
import type * as pulumi from "@pulumi/pulumi";
import type { ContainerNames } from "../lib/checks/host";
import type { Hooks } from "../lib/engine/lifecycle";
import type { DeclaredNode } from "../lib/haproxy/protocol/declaration";
import type { HealthCheck } from "../lib/settings/version";

/** The inputs that both resource types share. */
export interface StepInputs {
  /** Name, not id, of the balancer's container: the balancer is replaced after the nodes. */
  balancer: string;
  __labId: pulumi.Input<string>;
  /** The nodes that earlier stages have replaced. */
  __arrived: DeclaredNode[];
  /** Container ids of the nodes in `__arrived`, by node name. */
  __containers: Record<string, pulumi.Input<string>>;
  __health: HealthCheck;
  __appPort: number;
  __drainTimeout: number;
  __compareSeconds?: number;
  __stopAfter?: number;
  /** Suffix of the node names of another service; see nodeName.ts. Absent for the service that visitors open. */
  __suffix?: string;
  /** Present if containers of `docker compose up` still run a service of the site. */
  __isMigration?: true;
}

export type StepProperties = pulumi.Unwrap<StepInputs>;

/** The nodes that try the new version, with the settings of their containers. */
export interface TrialInputs {
  nodes: { name: string; address: string; hasAgent: boolean; container: { name: string } }[];
  /** Set if there are no spare nodes. The first group then tries the new version itself, with its old nodes parked. */
  inPlace?: true;
  /** Set if Pulumi adopts the containers that were started in place, instead of creating them again. */
  isAdopted?: true;
  warning?: string;
}

/** `lab:index:RollingStep`: one group. */
export interface RollingStepInputs extends StepInputs {
  /** Digest of everything that makes a new container necessary, by node name. */
  versions: pulumi.Input<Record<string, string>>;
  /** The versions before this update. Another step can have replaced these nodes last. */
  __before?: Record<string, string>;
  /** Set only for the first group. */
  __spares?: TrialInputs;
  /** Containers of nodes that are no longer declared. They are removed first, as they can hold a lock or a port. */
  surplus?: ContainerNames;
  /** Names of the nodes that serve, but are not in the state. The rollout replaces these too. */
  __unrecorded?: string[];
}

/** `lab:index:SpareNodes`: the last stage, and a migration. */
export interface SpareNodesInputs extends StepInputs {
  /** Names of the spare nodes that an interrupted update has left behind. */
  left: string[];
  /** Names of the containers that run the service for the user's `docker compose up`; absent if there are none. */
  former?: string[];
  /** The balancer's image, which runs the health checks of a migration. */
  __probeImage?: pulumi.Input<string>;
  /** The hooks of the service in the compose file, for the containers in `former`. */
  __hooks?: pulumi.Input<Hooks>;
  /** Results of the other steps. */
  __steps: pulumi.Input<string>[];
}

/** Name of a node's container, or of another container of the site. */
export const containerNameOf = ({ balancer }: Pick<StepProperties, "balancer">, node: string) =>
  balancer.replace(/ha$/, "") + node;

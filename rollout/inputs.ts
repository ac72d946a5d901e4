/** The inputs of the two resource types of a rollout. A preview does not show those that begin with two underscores. */
import type * as pulumi from "@pulumi/pulumi";
import type { ContainerNames } from "../lib/checks/host";
import type { Hooks } from "../lib/engine/lifecycle";
import type { DeclaredNode } from "../lib/haproxy/protocol/declaration";
import type { HealthCheck } from "../lib/settings/version";

/** What both types have. */
export interface StepInputs {
  /** Name, not id, of the balancer's container: the balancer is replaced after the nodes. */
  balancer: string;
  __labId: pulumi.Input<string>;
  /** The nodes that earlier stages have replaced. */
  __arrived: DeclaredNode[];
  /** Their ids by node name. */
  __containers: Record<string, pulumi.Input<string>>;
  __health: HealthCheck;
  __appPort: number;
  __drainTimeout: number;
  __compareSeconds?: number;
  __stopAfter?: number;
  /** End of the names of another service's nodes; see nodeName.ts. Absent for the service that visitors open. */
  __suffix?: string;
  /** Present if containers of `docker compose up` still run a service of the site. */
  __isMigration?: true;
}

export type Step = pulumi.Unwrap<StepInputs>;

/** The nodes that try the new version, with the settings of their containers. */
export interface Spares {
  nodes: { name: string; address: string; hasAgent: boolean; container: { name: string } }[];
  /** Set if there are no spare nodes. Then the first group itself tries the new version, and the old one is parked. */
  inPlace?: true;
  /** Set if Pulumi then keeps these containers. */
  isAdopted?: true;
  warning?: string;
}

/** `lab:index:RollingStep`: one group. */
export interface RollingStepInputs extends StepInputs {
  /** Digest of everything that makes a new container necessary, by node name. */
  versions: pulumi.Input<Record<string, string>>;
  /** The versions before this update. Another step can have replaced these nodes last. */
  __before?: Record<string, string>;
  /** Only the first group has them. */
  __spares?: Spares;
  /** Containers of nodes that are not declared any more. They end first, because they can hold a lock or a port. */
  surplus?: ContainerNames;
  /** Names of the nodes that serve, but are not in the state. They are replaced too. */
  __unrecorded?: string[];
}

/** `lab:index:SpareNodes`: the last stage, and a migration. */
export interface SpareNodesInputs extends StepInputs {
  /** Names of the spare nodes that an interrupted update has left. */
  left: string[];
  /** Names of the containers that run the service for the user's `docker compose up`; absent if there are none. */
  former?: string[];
  /** The balancer's image, which makes the health checks of a migration. */
  __probeImage?: pulumi.Input<string>;
  /** The hooks of the service in the compose file, for the containers in `former`. */
  __hooks?: pulumi.Input<Hooks>;
  /** Results of the other steps. */
  __steps: pulumi.Input<string>[];
}

/** Name of a node's container, or of another container of the site. */
export const containerNameOf = ({ balancer }: Pick<Step, "balancer">, node: string) =>
  balancer.replace(/ha$/, "") + node;

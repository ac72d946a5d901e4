/** A container port, and the host port on which it is published. */
export interface PublishedPort {
  internal: number;
  external: number;
  /** Host address. */
  ip: string;
}

/**
 * What a container is for: the balancer, a web node, the log collector, or the relay (see hosting/compose/relay.ts).
 * The last two have no gossip agent.
 */
export type Role = "balancer" | "backend" | "logs" | "relay";

/** Log rotation for every container, in Docker Compose's format. */
export const LOGGING = { driver: "json-file", options: { "max-size": "10m", "max-file": "3" } };

/** One container of the lab. */
export interface ContainerPlan {
  /** Name inside the lab: host name, alias, HAProxy's server name. */
  name: string;
  /** Name on the engine. */
  containerName: string;
  role: Role;
  /** IPv4 address, or on a Swarm the name. */
  address: string;
  ports: PublishedPort[];
  /** Seconds from the stop signal until Docker kills the container. */
  stopSeconds: number;
  /** Whether its log lines also go to the log collector. */
  forwardsLogs: boolean;
}

/** The declared lab, and what already exists on its host. */
import { isIPv4 } from "node:net";
import type { ContainerPlan } from "../engine/containerPlan";
import type { Server } from "../engine/server";
import type { System } from "../engine/system";
import type { ClusterView } from "../haproxy/protocol/control";
import type { DeclaredLab, Topology } from "../plan/topology";
import type { LabConfig } from "../settings/labConfig";
import { ALL_IPV4, ALL_IPV6, formatHostPort } from "../settings/publishAddress";
import type { StackState } from "../state/stackState";

export type { DeclaredLab };

/** Everything on the engine and its host that can conflict with the lab. */
export interface Host {
  engine: {
    isPodman: boolean;
    address: string;
    /** The setting that chose the engine, such as `DOCKER_HOST`. */
    source: string;
    /** The engine's machine, if it is remote. */
    server?: Server;
    /** This computer's operating system, if the engine runs in a local virtual machine or container. */
    guestOf?: System;
    version: string;
    api: string;
    /** The lowest host port that a rootless engine can publish; undefined for other engines. */
    lowestPort?: number;
    /** Whether other computers can reach the ports that the engine publishes on a loopback address. */
    isOpenToLocalNetwork?: boolean;
  };
  /** `own`: whether the network belongs to this lab. */
  networks: { name: string; stack?: string; own: boolean; subnets: string[] }[];
  containers: HostContainer[];
  /** The local balancer's view of the nodes; undefined if it does not respond. A promise, as this query is slow. */
  cluster?: Promise<ClusterView | undefined>;
  /** This lab's containers and networks that the state lacks, because it is stale or an update was interrupted. */
  unrecordedObjects: string[];
  /** What Pulumi's state says about the lab. */
  recorded: StackState;
  /** Error codes of the ports on which the engine cannot listen, by {@link keyOf}. */
  refused: Record<string, string>;
  /** Addresses and routes of the host; undefined if they are unknown. */
  routes?: HostRoute[];
  /** Size of the neighbour table in the host's kernel, see neighbours.ts; undefined if it is unknown. */
  neighbours?: number;
  /** Mounted paths that exist on this computer, but not on the engine's host. */
  missing?: string[];
}

/** A container on the engine, of this lab or not. */
export interface HostContainer {
  name: string;
  /** For a task of a Swarm: the name of its service. */
  service?: string;
  /** The stack in the container's label. The stack can belong to another checkout. */
  stack?: string;
  /** Whether the container belongs to this lab. */
  own: boolean;
  /** State that Docker reports: running, exited, paused, … */
  state: string;
  ports: HostPort[];
  /** For a manually added node: its node name, such as `s9`. */
  manualNodeName?: string;
  /** Whether the container is a spare node, which only runs during an update. */
  spare?: boolean;
  /** Whether the container is the balancer of a site on one engine. */
  isBalancer?: boolean;
  /** For the shared proxy: its version. */
  sharedProxyVersion?: number;
  /** The volume names and host paths to which the container can write. */
  writableSources?: string[];
  /** Addresses by network name. A stopped container keeps a static address. */
  addresses?: Record<string, string>;
}

/** A route of the host. Each address of the host also counts as a route, to a /32. */
export interface HostRoute {
  /** In CIDR form. */
  network: string;
  interface: string;
  gateway?: string;
}

/** A host port, on one address or on all. */
export interface HostPort {
  ip: string;
  port: number;
}

/** Looks for one kind of conflict, and returns a message for each problem. */
export type Check = (lab: DeclaredLab, host: Host) => string[];

/** Whether two programs cannot listen on these ports at the same time. */
export function collides(a: HostPort, b: HostPort): boolean {
  const addresses = [a.ip, b.ip];
  // Docker opens a separate socket for each address family.
  const hasWildcard =
    isIPv4(a.ip) === isIPv4(b.ip) && addresses.some((ip) => ip === ALL_IPV4 || ip === ALL_IPV6);
  return a.port === b.port && (a.ip === b.ip || hasWildcard);
}

/** The code in `refused` for an IPv4 port in use on `::`. Most such sockets are dual-stack; Docker's are not. */
export const IN_USE_ON_IPV6 = "EADDRINUSE6";

/** The key of a port in `refused` of {@link Host}. */
export function keyOf({ ip, port }: HostPort): string {
  return formatHostPort(ip, port);
}

/** Names of containers on the engine, by node name, such as `s1` or `ha`. */
export type ContainerNames = Record<string, string>;

/** The steps that differ between the lab, your application on one engine, and a Swarm. */
export interface SitePlanner {
  /** Turns the settings into names, addresses and ports. */
  plan: (config: LabConfig, recorded: StackState) => Topology;
  /** Checks the files of your application. */
  checkFiles?: (lab: DeclaredLab) => { problems: string[]; warnings: string[] };
  /** Host ports and paths to inspect, in addition to the ports of the site's planned containers. */
  listRequirements?: (topology: Topology) => { ports: HostPort[]; paths: string[] };
  /** Compares the plan with what runs. */
  inspect: (lab: DeclaredLab, host: Host) => Promise<EngineFindings>;
  /** Replaces `inspect` if the engine has the site, but the state does not. Returns what a new deployment would change. */
  compareWithLostSite?: (lab: DeclaredLab) => Promise<string[]>;
  /** Replaces `inspect` in `review`, which compares the plan with a state instead of an engine. */
  assume?: (lab: DeclaredLab, recorded: StackState) => EngineFindings;
  /** The address of a local engine in the site's URLs; by default 127.0.0.1. */
  readEngineAddress?: () => Promise<string | undefined>;
}

/** What exists on the engine for one service that runs on nodes. */
export interface BackendFindings {
  /** Names of the declared nodes that run. Only these have clients that an update could interrupt. */
  running: ReadonlySet<string>;
  /** Names of the declared nodes that have a container, in any state. */
  nodesWithContainer: ReadonlySet<string>;
  /** The service's original containers: from `docker compose up`, or from before it was added to `routes`. */
  originalContainers: string[];
  /** Why these stop before a node starts, as a clause with "because"; undefined if they serve until the nodes do. */
  stopsOriginalsFirst?: string;
  /** The number of groups in an update, if the settings alone do not decide it. */
  groupCount?: number;
  /** The spare nodes of an update. A Swarm has none. */
  spares: SparePlan;
}

/** The findings for a service before its first update. */
export const NO_NODES: BackendFindings = {
  running: new Set(),
  nodesWithContainer: new Set(),
  originalContainers: [],
  spares: { nodes: [], leftovers: [] },
};

/** What an orchestrator finds on its engines. hosting/checks/findings.ts adds the fields for compose files. */
export interface EngineFindings {
  problems: string[];
  warnings?: string[];
  /** As in `engine` of {@link Host}. */
  isOpenToLocalNetwork?: boolean;
  /** Whether the kernel of the engine's machine has no IPv6; see ipv6.ts. */
  lacksIpv6?: boolean;
  /** The findings for each backend, in the order of `backendsOf`. */
  backends: BackendFindings[];
  /** Containers that the update has to restore, because they are not running or their node does not serve. */
  toRestore: ContainerNames;
  /** Whether the balancer has the haproxy.cfg of a failed update. After a revert, no input would differ. */
  hasUnfinishedPush?: boolean;
  /** In a rollback, where the user can restore the port of the earlier version. */
  portSource?: string;
  /** Nodes that are running, but no longer declared. */
  surplus: ContainerNames;
  /** Names of the declared nodes that serve, but are missing from a stale state. */
  unrecorded: string[];
  /** Names of the site's containers that run, but are missing from the state. An update replaces them. */
  runningUnrecorded?: string[];
  /** The generation of each container and image that is or was missing, by name; see generations.ts. */
  generations: Record<string, number>;
}

/** The findings on an empty engine. */
export const NO_FINDINGS: EngineFindings = {
  problems: [],
  toRestore: {},
  surplus: {},
  unrecorded: [],
  backends: [],
  generations: {},
};

export interface SparePlan {
  /** The spare nodes that an update starts. */
  nodes: ContainerPlan[];
  /** Set if nodes run, but no spare node may start. The first group then tries the new version itself. */
  inPlace?: true;
  /** Names of the spare nodes left over from an interrupted update. */
  leftovers: string[];
  /** Why the update temporarily reduces capacity. */
  warning?: string;
}

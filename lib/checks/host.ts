/** The declared lab, and what already exists on its host. */
import { isIPv4 } from "node:net";
import type { ClusterView } from "../haproxy/protocol/control";
import type { Server } from "../engine/server";
import type { System } from "../engine/system";
import type { ContainerPlan } from "../engine/containerPlan";
import type { DeclaredLab, Topology } from "../plan/topology";
import type { LabConfig } from "../settings/labConfig";
import { ALL_IPV4, ALL_IPV6, formatHostPort } from "../settings/publishAddress";
import type { Recorded } from "../plan/recorded";

export type { DeclaredLab };

/** What exists on the engine and its host, if it can conflict with the lab. */
export interface Host {
  engine: {
    isPodman: boolean;
    address: string;
    /** The setting that chose the engine, such as `DOCKER_HOST`. */
    source: string;
    /** Its machine, if that is not this computer. */
    server?: Server;
    /** The system of this computer, if the engine runs in a virtual machine or a container on it. */
    guestOf?: System;
    version: string;
    api: string;
    /** The lowest port of the host that a rootless engine can publish; undefined for other engines. */
    lowestPort?: number;
    /** Whether other computers reach the ports that it publishes on a loopback address. */
    isOpenToLocalNetwork?: boolean;
  };
  /** `own`: it belongs to this lab. */
  networks: { name: string; stack?: string; own: boolean; subnets: string[] }[];
  containers: {
    name: string;
    /** Stack in its label. The stack can belong to another checkout. */
    stack?: string;
    /** Whether it belongs to this lab. */
    own: boolean;
    /** State that Docker reports: running, exited, paused, … */
    state: string;
    ports: HostPort[];
    /** For a node added by hand: its name in the lab. */
    hand?: string;
    /** Whether it is a spare node, which only runs during an update. */
    spare?: boolean;
    /** Version of the container that several sites share, if it is that one. */
    entrance?: number;
    /** Names of the volumes and paths of the host to which it can write. */
    written?: string[];
    /** Addresses by network name. A stopped container keeps a fixed address. */
    addresses?: Record<string, string>;
  }[];
  /** The nodes as the balancer on one engine sees them; undefined if it does not answer. Its answer takes longer than others. */
  cluster?: Promise<ClusterView | undefined>;
  /** Names of the containers of this lab that are not in the state, after an interrupted update or with an older state. */
  left: string[];
  /** What Pulumi's state says about the lab. */
  recorded: Recorded;
  /** The ports on which the engine could not listen, with the error code; see {@link keyOf}. */
  refused: Record<string, string>;
  /** Addresses and routes of the host; undefined if they are unknown. */
  routes?: Route[];
  /** Size of the neighbour table in the host's kernel, see neighbours.ts; undefined if it is unknown. */
  neighbours?: number;
  /** Paths that containers mount, and that exist on this computer, but not on the host. */
  missing?: string[];
}

/** A route of the host. Each address of the host also counts as a route, to a /32. */
export interface Route {
  /** In CIDR form. */
  network: string;
  interface: string;
  gateway?: string;
}

/** A port of the host, on one of its addresses or on all. */
export interface HostPort {
  ip: string;
  port: number;
}

/** Looks for one kind of conflict. @returns a text for each problem */
export type Check = (lab: DeclaredLab, host: Host) => string[];

/** Whether two programs cannot listen on these ports at the same time. */
export function collides(a: HostPort, b: HostPort): boolean {
  const addresses = [a.ip, b.ip];
  // Docker opens a socket for each family.
  const isOnAll =
    isIPv4(a.ip) === isIPv4(b.ip) && addresses.some((ip) => ip === ALL_IPV4 || ip === ALL_IPV6);
  return a.port === b.port && (a.ip === b.ip || isOnAll);
}

/** The code in `refused` of an IPv4 port that a program has on `::`. Such a socket usually has both families, but Docker's do not. */
export const IN_USE_ON_IPV6 = "EADDRINUSE6";

/** The key of a port in `refused` of {@link Host}. */
export function keyOf({ ip, port }: HostPort): string {
  return formatHostPort(ip, port);
}

/** Names of containers on the engine, by their names in the lab. */
export type ContainerNames = Record<string, string>;

/** What differs between the lab, the program for own applications, and that for a Swarm. */
export interface Program {
  /** Turns the settings into names, addresses and ports. */
  plan: (config: LabConfig, recorded: Recorded) => Topology;
  /** Checks the files of an own application. */
  readFiles?: (lab: DeclaredLab) => { problems: string[]; warnings: string[] };
  /** Ports and paths of the machine that matter, beside the ports of the site's own containers. */
  listWanted?: (topology: Topology) => { ports: HostPort[]; paths: string[] };
  /** Compares the plan with what runs. */
  inspect: (lab: DeclaredLab, host: Host) => Promise<Findings>;
}

/** What an engine has of one service that nodes run. */
export interface BackendFindings {
  /** Names of the declared nodes that run. Only these have clients that an update could interrupt. */
  running: ReadonlySet<string>;
  /** Names of the containers that run the service for the user's `docker compose up`, or for the site before `routes`. */
  former: string[];
  /** The spare nodes of an update. A Swarm has none. */
  spares: SparePlan;
  /** See NodeModel. */
  volumes?: Record<string, string>;
  /** The paths at which several nodes of a compose file may share a `VOLUME` of their image; undefined for other nodes. */
  shareable?: string[] | "all";
}

/** What an engine has of a service before its first update. */
export const NO_NODES: BackendFindings = {
  running: new Set(),
  former: [],
  spares: { nodes: [], left: [] },
};

/** What an orchestrator finds on its engines. */
export interface Findings {
  problems: string[];
  warnings?: string[];
  /** Whether the site shared its ports until now; see haproxy/entrance.ts. */
  leavesEntrance?: boolean;
  /** As in `engine` of {@link Host}. */
  isOpenToLocalNetwork?: boolean;
  /** Whether the kernel of the engine's machine has no IPv6; see ipv6.ts. */
  lacksIpv6?: boolean;
  /** What it has of each backend, in the order of `backendsOf`. */
  backends: BackendFindings[];
  /** Containers that the update has to bring back: they do not run, or their node does not serve. */
  waiting: ContainerNames;
  /** Nodes that run, but are not declared any more. */
  surplus: ContainerNames;
  /** Names of the declared nodes that serve, but are not in the state, because it is older than the site. */
  unrecorded: string[];
  /** The generation of each container and image that is or was missing, by name; see generations.ts. */
  generations: Record<string, number>;
  /** Names of the services of the compose file that have to be started again. */
  stopped: string[];
  /** Names of its services for which the engine has a newer image; undefined on a Swarm. */
  outdated?: string[];
  /** The records of anonymous volumes that are missing or outdated; see compose/volumeRecord.ts. */
  volumeRecords?: Record<string, Record<string, string>>;
}

/** What an orchestrator finds if there is nothing. */
export const NOTHING: Findings = {
  problems: [],
  stopped: [],
  waiting: {},
  surplus: {},
  unrecorded: [],
  backends: [],
  generations: {},
};

export interface SparePlan {
  /** The spare nodes that an update starts. */
  nodes: ContainerPlan[];
  /** Names of those that an interrupted update has left. */
  left: string[];
  /** Why an update takes capacity away. */
  warning?: string;
}

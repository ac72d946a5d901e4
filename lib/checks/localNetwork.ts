/**
 * Before version 28, Docker forwards packets from the local network to each published port, also to one on 127.0.0.1. On such an
 * engine, HAProxy has to refuse other computers itself.
 */
import { isLoopback } from "../engine/address";
import type { Topology } from "../plan/topology";

/** The parts of `docker info` that matter here. */
export interface EngineKind {
  ServerVersion?: string;
  OperatingSystem?: string;
  SecurityOptions?: string[];
}

const FIRST_CLOSED_VERSION = 28;
const IN_VIRTUAL_MACHINE = /Docker Desktop|OrbStack|Rancher Desktop/;

/**
 * Whether other computers reach the ports that an engine publishes on a loopback address. A rootless engine and one in a virtual
 * machine have a network of their own, to which no other computer has a route. They must not count as open, because their host
 * does not always connect from the gateway's address.
 */
export function isOpenToLocalNetwork(engine: EngineKind): boolean {
  const { ServerVersion = "", OperatingSystem = "", SecurityOptions = [] } = engine;
  if (SecurityOptions.includes("name=rootless")) return false;
  if (IN_VIRTUAL_MACHINE.test(OperatingSystem)) return false;
  return Number.parseInt(ServerVersion) < FIRST_CLOSED_VERSION;
}

/** The plan for an engine. If it is open, the balancer keeps the promise of a loopback `adminAddress` in its place. */
export function guardHostPorts(topology: Topology, isEngineOpen = false): Topology {
  const { balancer, config } = topology;
  // A Swarm ignores `adminAddress`. It publishes the statistics for everybody who has their password.
  const isForHost = config.orchestrator !== "swarm" && isLoopback(config.adminAddress);
  if (!isEngineOpen || !isForHost) return topology;
  const proxy = { ...balancer.proxy, refusesLocalNetwork: true };
  return { ...topology, balancer: { ...balancer, proxy } };
}

/**
 * Before version 28, Docker forwards packets from the local network to every published port, even one on 127.0.0.1. On
 * such an engine, HAProxy itself has to reject other computers.
 */
import { isLoopback } from "../engine/address";
import type { Topology } from "../plan/topology";

/** The parts of `docker info` that matter here. */
export interface EngineKind {
  ServerVersion?: string;
  OperatingSystem?: string;
  SecurityOptions?: string[];
}

const FIRST_FIXED_VERSION = 28;
const IN_VIRTUAL_MACHINE = /Docker Desktop|OrbStack|Rancher Desktop/;

/**
 * Whether other computers can reach the ports that an engine publishes on a loopback address. Rootless engines and
 * engines in a virtual machine have a separate network, to which no other computer has a route. Such an engine must not
 * count as open, because its host does not always connect from the gateway's address.
 */
export function isOpenToLocalNetwork(engine: EngineKind): boolean {
  const { ServerVersion = "", OperatingSystem = "", SecurityOptions = [] } = engine;
  if (SecurityOptions.includes("name=rootless")) return false;
  if (IN_VIRTUAL_MACHINE.test(OperatingSystem)) return false;
  return Number.parseInt(ServerVersion) < FIRST_FIXED_VERSION;
}

/** Makes the balancer enforce a loopback `adminAddress` if the engine does not. */
export function guardHostPorts(topology: Topology, isEngineOpen = false): Topology {
  const { balancer, config } = topology;
  // A Swarm ignores `adminAddress`, and publishes the statistics page for anyone who has its password.
  const isHostOnly = config.orchestrator !== "swarm" && isLoopback(config.adminAddress);
  if (!isEngineOpen || !isHostOnly) return topology;
  const proxy = { ...balancer.proxy, refusesLocalNetwork: true };
  return { ...topology, balancer: { ...balancer, proxy } };
}

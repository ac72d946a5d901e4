/** Finds free ports and a free subnet for a temporary lab or a machine. */
import { createHash } from "node:crypto";
import type Docker from "dockerode";
import { connectDocker } from "../engine/connect";
import { ignoreNoEngine } from "../engine/errors";
import { ALL_IPV4, ALL_IPV6 } from "../settings/publishAddress";
import { overlaps } from "../settings/subnet";
import { inspectMachine } from "./machine";

/** Number of consecutive ports for the nodes. */
export const NODE_PORTS = 20;

const FIRST_PORT = 21_000;

/**
 * Finds free ports for a lab on the engine's machine.
 *
 * @param name the lab's name
 * @throws if none are free
 */
export async function findFreePorts(name: string) {
  const httpPort = await findFreePortRange(name, 3 + NODE_PORTS);
  return { httpPort, statsPort: httpPort + 1, adminPort: httpPort + 2, nodePorts: httpPort + 3 };
}

/**
 * Finds consecutive free ports on the engine's machine. The ports are below the ephemeral range (ip_local_port_range),
 * because the kernel can assign an ephemeral port at any time.
 *
 * @param name decides where the search begins
 * @returns the first port
 * @throws if none are free
 */
export async function findFreePortRange(name: string, count: number): Promise<number> {
  for (let i = 0; i < 256; i++) {
    const first = FIRST_PORT + count * ((searchOffsetOf(name) + i) % 256);
    if (await isFree(Array.from({ length: count }, (_, offset) => first + offset))) return first;
  }
  const last = FIRST_PORT + 256 * count - 1;
  throw new Error(`no ${count} free ports in a row from ${FIRST_PORT} to ${last}`);
}

/** Hashes a name to a number from 0 to 255, so that concurrent searches start at different offsets. */
export function searchOffsetOf(name: string): number {
  return createHash("sha256").update(name).digest()[0];
}

/** Whether no program and no container on the engine's machine uses one of the ports. */
export async function isFree(ports: number[]): Promise<boolean> {
  const wanted = [ALL_IPV4, ALL_IPV6].flatMap((ip) => ports.map((port) => ({ ip, port })));
  const { refused } = await inspectMachine(wanted);
  if (Object.values(refused).includes("EADDRINUSE")) return false;
  // The listeners of an engine in a virtual machine are not visible here. Before `setup`, there may be no engine.
  const containers = await connectDocker().listContainers().catch(ignoreNoEngine);
  const published = (containers ?? []).flatMap(({ Ports }) => Ports ?? []);
  return !published.some(({ PublicPort, Type }) => Type === "tcp" && ports.includes(PublicPort));
}

/**
 * Finds a subnet that overlaps no network of the engine.
 *
 * @param preferred subnets to try first
 * @throws if none is free
 */
export async function findFreeSubnet(
  docker: Docker,
  name: string,
  preferred: string[] = [],
): Promise<string> {
  const networks = await docker.listNetworks();
  const taken = networks.flatMap(({ IPAM }) =>
    (IPAM?.Config ?? []).flatMap(({ Subnet }) => Subnet ?? []),
  );
  const others = Array.from(
    { length: 256 },
    (_, i) => `10.213.${(searchOffsetOf(name) + i) % 256}.0/24`,
  );
  const isUnused = (subnet: string) => !taken.some((cidr) => overlaps(subnet, cidr));
  const free = [...preferred, ...others].find(isUnused);
  if (free === undefined) throw new Error("no free subnet in 10.213.0.0/16");
  return free;
}

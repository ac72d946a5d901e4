/** The addresses of the host at which Docker Compose publishes the port for visitors. */
import { isIPv6 } from "node:net";
import { ofProject } from "../compose/containers";
import type { Port } from "../compose/model";
import { connectDocker } from "../../lib/engine/connect";
import { findServer } from "../../lib/engine/server";
import { findSystem } from "../../lib/engine/system";
import {
  ALL_ADDRESSES,
  ALL_IPV4,
  formatHostPort,
  listAddresses,
} from "../../lib/settings/publishAddress";

/**
 * Where the engine publishes a port without an address. Running containers show it, since an engine can have IPv6 turned
 * off. An engine in a virtual machine gets only IPv4: a program of its own forwards the ports, by other rules.
 */
export async function readDefaultAddress(project: string): Promise<string> {
  if (findServer() === undefined && findSystem() !== "Linux") return ALL_IPV4;
  // Before the set-up, there may be no engine.
  const containers = await connectDocker()
    .listContainers({ filters: ofProject(project) })
    .catch(() => []);
  const addresses = containers.flatMap(({ Ports }) => Ports ?? []).flatMap(({ IP }) => IP ?? []);
  return addresses.length === 0 || addresses.some(isIPv6) ? ALL_ADDRESSES : ALL_IPV4;
}

/**
 * @param ports that have the same port of the host
 * @param defaultAddress see {@link readDefaultAddress}
 * @returns the setting, and a note for each further address, which it cannot have
 */
export function joinAddresses(ports: Port[], defaultAddress: string) {
  const texts = ports.map(({ host_ip }) => host_ip || defaultAddress);
  const kept = listAddresses(texts.join(","));
  const closed = texts.flatMap(listAddresses).filter((address) => !kept.includes(address));
  const notes = closed.map(
    (address) =>
      `${formatHostPort(address, Number(ports[0].published))} closes: the balancer has one IPv4 and one IPv6 address.`,
  );
  // The first update refuses an address that is none, and says why.
  return { publishAddress: kept.join(",") || texts[0], notes };
}

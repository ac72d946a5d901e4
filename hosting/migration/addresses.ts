/** The addresses of the host at which Docker Compose publishes the port for visitors. */
import { isIPv6 } from "node:net";
import { ignoreNoEngine } from "../../lib/engine/errors";
import { buildProjectFilter } from "../compose/containers";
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
 * Where the engine publishes a port that has no explicit address. The running containers reveal this, since IPv6 can be
 * turned off. An engine in a virtual machine gets only IPv4, because a separate program forwards its ports.
 */
export async function readDefaultAddress(project: string): Promise<string> {
  if (findServer() === undefined && findSystem() !== "Linux") return ALL_IPV4;
  // Before `setup` has run, there may be no engine.
  const containers = await connectDocker()
    .listContainers({ filters: buildProjectFilter(project) })
    .catch(ignoreNoEngine);
  const addresses = (containers ?? [])
    .flatMap(({ Ports }) => Ports ?? [])
    .flatMap(({ IP }) => IP ?? []);
  return addresses.length === 0 || addresses.some(isIPv6) ? ALL_ADDRESSES : ALL_IPV4;
}

/**
 * @param ports the mappings of one host port
 * @param defaultAddress see {@link readDefaultAddress}
 * @returns the value of `publishAddress`, and a note for each address that does not fit into it
 */
export function joinAddresses(ports: Port[], defaultAddress: string) {
  const addresses = ports.map(({ host_ip }) => host_ip || defaultAddress);
  const kept = listAddresses(addresses.join(","));
  const closed = addresses.flatMap(listAddresses).filter((address) => !kept.includes(address));
  const notes = closed.map(
    (address) =>
      `${formatHostPort(address, Number(ports[0].published))} closes: the balancer has one IPv4 and one IPv6 address.`,
  );
  // An invalid address is passed on, so that the first update refuses it with an explanation.
  return { publishAddress: kept.join(",") || addresses[0], notes };
}

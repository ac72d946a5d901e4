/**
 * A site's network has only IPv4. Docker's userland proxy accepts IPv6 connections on the host, and opens an IPv4
 * connection from the gateway for each. The gateway address also identifies the host, which rules and applications
 * trust. These connections therefore arrive at separate ports, where the balancer replaces their source address.
 */
import { isLoopback } from "../engine/address";
import type { PublishedPort } from "../engine/containerPlan";
import { planAddresses } from "../settings/addressPlan";
import type { LabConfig } from "../settings/labConfig";
import { parsePublishAddress } from "../settings/publishAddress";
import { PROXY_PORTS } from "./ports";

/**
 * Container ports of the balancer for IPv6. Without them, one port would have two bindings. The engine reports bindings
 * in any order, and the official Docker provider replaces the container if the order changes.
 */
export const IPV6_PORTS = { http: 6080, https: 6443 };

/** The published ports for a scheme, IPv4 first. */
export const listVisitorPorts = (ports: PublishedPort[], scheme: keyof typeof IPV6_PORTS) =>
  [PROXY_PORTS[scheme], IPV6_PORTS[scheme]].flatMap((port) =>
    ports.filter(({ internal }) => internal === port),
  );

/** The source address of all IPv6 visitors: a reserved one (RFC 1112), so no host or private network has it. */
export const IPV6_CLIENT = "240.0.0.1";

/** The values of parts/ipv6.hbs. */
export interface Ipv6Settings {
  ports: typeof IPV6_PORTS;
  /** The source address that visitors get; empty on `::1`, where only the host can connect. */
  client: string;
  /** Address of the shared proxy for IPv6; empty if there is none. */
  entrance: string;
}

/** The IPv6 part of the proxy settings; empty for a site without IPv6. */
export function planIpv6(config: LabConfig): { ipv6?: Ipv6Settings } {
  const { ipv6: address } = parsePublishAddress(config.publishAddress);
  if (address === undefined || config.orchestrator === "swarm") return {};
  const client = isLoopback(address) ? "" : IPV6_CLIENT;
  const entrance = config.sharePorts ? planAddresses(config.subnet).ipv6Entrance : "";
  return { ipv6: { ports: IPV6_PORTS, client, entrance } };
}

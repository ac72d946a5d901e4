/**
 * A site's network has only IPv4. Docker's userland proxy accepts IPv6 connections on the host, and opens an IPv4 connection
 * from the gateway for each. The gateway also stands for the host, which rules and applications trust. So these connections
 * arrive at ports of their own, where the balancer replaces their source address.
 */
import { isLoopback } from "../engine/address";
import type { PublishedPort } from "../engine/containerPlan";
import { planAddresses } from "../settings/addressPlan";
import type { LabConfig } from "../settings/labConfig";
import { parsePublishAddress } from "../settings/publishAddress";
import { PROXY_PORTS } from "./ports";

/**
 * Ports inside the balancer's container. Without them, one port would have two bindings. The engine reports those in any order,
 * and the official Docker provider takes another order for a change that replaces the container.
 */
export const IPV6_PORTS = { http: 6080, https: 6443 };

/** The ports at which visitors use a scheme, with that of IPv4 first. */
export const listVisitorPorts = (ports: PublishedPort[], scheme: keyof typeof IPV6_PORTS) =>
  [PROXY_PORTS[scheme], IPV6_PORTS[scheme]].flatMap((port) =>
    ports.filter(({ internal }) => internal === port),
  );

/** The source address of all IPv6 visitors. It is reserved (RFC 1112), so no host has it, and no private network contains it. */
export const IPV6_CLIENT = "240.0.0.1";

/** The values of parts/ipv6.hbs. */
export interface Ipv6Settings {
  ports: typeof IPV6_PORTS;
  /** The source address that visitors get; empty on `::1`, where only the host can connect. */
  client: string;
  /** Address of the shared proxy for IPv6; empty if there is none. */
  entrance: string;
}

/** The part of the proxy's settings for IPv6. A site without IPv6 has none. */
export function planIpv6(config: LabConfig): { ipv6?: Ipv6Settings } {
  const { ipv6: address } = parsePublishAddress(config.publishAddress);
  if (address === undefined || config.orchestrator === "swarm") return {};
  const client = isLoopback(address) ? "" : IPV6_CLIENT;
  const entrance = config.sharePorts ? planAddresses(config.subnet).ipv6Entrance : "";
  return { ipv6: { ports: IPV6_PORTS, client, entrance } };
}

import { isIPv4 } from "node:net";
import { addressAt, parseCidr } from "./subnet";

/**
 * The addresses in the lab's network, by offset from the network address:
 *
 *     .1        gateway
 *     .2        the log collector
 *     .3        the relay
 *     .4        the shared proxy, if several sites share their ports
 *     .5        the shared proxy for IPv6
 *     .6-.10    reserved for infrastructure
 *     .11-…     web nodes in order, skipping .42; the last free ones for spare nodes during an update
 *     .42       the balancer
 *     last 1/8  the range from which Docker assigns addresses, also for manually added nodes
 *
 * The ranges are disjoint, so no address is assigned twice.
 */
const GATEWAY = 1;
const COLLECTOR = 2;
const RELAY = 3;
const SHARED_PROXY = 4;
const IPV6_SHARED_PROXY = 5;
const FIRST_NODE = 11;
const BALANCER = 42;
const DYNAMIC_RANGE_DIVISOR = 8;

/** A Linux bridge has 1024 ports; some are left for the balancer and for manually added nodes. */
export const MAX_NODES = 1000;

/** Smallest and largest prefix length. In a /26, .42 is still below Docker's range. */
const MIN_PREFIX = 20;
const MAX_PREFIX = 26;

/** Validates an address on which a site listens. Returns what is expected if the address is invalid. */
export const expectAddress = (text: string) =>
  !isIPv4(text) && "an IPv4 address of this host, or 0.0.0.0 for all";

/** Validates the subnet of a site. Returns what is expected if the subnet is invalid. */
export function expectSubnet(text: string): string | undefined {
  const allowed = `an IPv4 network such as 192.168.42.0/24, from a /${MIN_PREFIX} to a /${MAX_PREFIX}`;
  const parsed = parseCidr(text);
  if (!parsed || parsed.bitmask < MIN_PREFIX || parsed.bitmask > MAX_PREFIX) return allowed;
  if (parsed.toString() !== text) return `its network address, ${parsed.toString()}`;
  // Docker accepts these networks too, but 127.0.0.0/24 would break the host's loopback.
  const first = Number(text.split(".", 1));
  if (first === 0 || first === 127 || first >= 224) return `${allowed}, not reserved or loopback`;
  return undefined;
}

/**
 * Networks without hosts on the Internet: private (RFC 1918), shared by carriers (RFC 6598), link-local, for benchmarks
 * and for documentation.
 */
const NOT_PUBLIC = [
  "10.0.0.0/8",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "100.64.0.0/10",
  "169.254.0.0/16",
  "198.18.0.0/15",
  "192.0.2.0/24",
  "198.51.100.0/24",
  "203.0.113.0/24",
];

/** Whether a subnet contains no public addresses. */
export function isPrivate(subnet: string): boolean {
  return NOT_PUBLIC.some((cidr) => parseCidr(cidr)!.contains(subnet));
}

/** Assigns the addresses of a valid subnet. */
export function planAddresses(subnet: string) {
  const { bitmask, size } = parseCidr(subnet)!;
  const at = (offset: number) => addressAt(subnet, offset);
  const firstDynamic = size - size / DYNAMIC_RANGE_DIVISOR;
  /** Address of the i-th web node, counted from 1. */
  const node = (i: number) => at(FIRST_NODE + i - (FIRST_NODE + i <= BALANCER ? 1 : 0));
  const mostNodes = Math.min(firstDynamic - FIRST_NODE - 1, MAX_NODES);
  return {
    gateway: at(GATEWAY),
    collector: at(COLLECTOR),
    relay: at(RELAY),
    entrance: at(SHARED_PROXY),
    ipv6Entrance: at(IPV6_SHARED_PROXY),
    balancer: at(BALANCER),
    node,
    mostNodes,
    /** The addresses that no web node uses, highest first. */
    listUnreserved: (nodeCount: number) =>
      Array.from({ length: mostNodes - nodeCount }, (_, i) => node(mostNodes - i)),
    /** The range from which Docker itself assigns addresses, in CIDR form. */
    dockersRange: `${at(firstDynamic)}/${bitmask + Math.log2(DYNAMIC_RANGE_DIVISOR)}`,
  };
}

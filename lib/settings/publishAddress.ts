/** The setting `publishAddress`: an IPv4 address, an IPv6 address, or one of each with a comma between them. */
import { isIPv4, isIPv6 } from "node:net";

export interface PublishAddress {
  ipv4?: string;
  /** In the short form that Docker reports, without brackets. */
  ipv6?: string;
}

export const ALL_IPV4 = "0.0.0.0";
export const ALL_IPV6 = "::";
/** Where Docker publishes a port that has no address. */
export const ALL_ADDRESSES = `${ALL_IPV4},${ALL_IPV6}`;

/** A link-local address needs an interface name, which Docker does not accept. An IPv4-mapped address is not IPv6. */
const UNPUBLISHABLE = /^(fe[89ab].:|::ffff:[^:]+:[^:]+$)/;

/**
 * @param text an address with or without brackets
 * @returns undefined if Docker cannot publish an IPv6 port there
 */
function parseIpv6(text: string): string | undefined {
  const bare = text.replace(/^\[(.*)\]$/, "$1");
  if (!isIPv6(bare) || bare.includes("%")) return undefined;
  const short = new URL(`http://[${bare}]`).hostname.slice(1, -1);
  return UNPUBLISHABLE.test(short) ? undefined : short;
}

const split = (text: string) => text.split(",").map((address) => address.trim());

/** The first address of each family. */
export function parsePublishAddress(text: string): PublishAddress {
  const addresses = split(text);
  return { ipv4: addresses.find(isIPv4), ipv6: addresses.map(parseIpv6).find(Boolean) };
}

/** The addresses in the setting, IPv4 first. */
export function listAddresses(text: string): string[] {
  const { ipv4, ipv6 } = parsePublishAddress(text);
  return [ipv4, ipv6].filter((address) => address !== undefined);
}

/** Validates the setting. Returns what is expected if it is invalid. */
export const expectPublishAddress = (text: string) =>
  listAddresses(text).length !== split(text).length &&
  `an IPv4 address of this host, an IPv6 address that is not link-local, or one of each, such as ${ALL_ADDRESSES} for all`;

/**
 * The host that a client connects to for a published address. A client cannot connect to a wildcard address.
 *
 * @param machine name or address of the machine with the engine
 */
export function chooseHost(address: string, machine = "127.0.0.1"): string {
  if (address === ALL_IPV6) return machine === "127.0.0.1" ? "::1" : machine;
  return address === ALL_IPV4 ? machine : address;
}

/** Formats an address and a port for a URL or for `docker run --publish`. */
export const formatHostPort = (host: string, port: number) =>
  `${isIPv6(host) ? `[${host}]` : host}:${port}`;

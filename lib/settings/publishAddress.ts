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

/** A link-local address needs the name of an interface, which Docker does not take. A mapped one is an IPv4 address. */
const UNPUBLISHABLE = /^(fe[89ab].:|::ffff:[^:]+:[^:]+$)/;

/** @param text with or without brackets @returns undefined if Docker cannot publish an IPv6 port there */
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

/** The addresses of the setting, with that of IPv4 first. */
export function listAddresses(text: string): string[] {
  const { ipv4, ipv6 } = parsePublishAddress(text);
  return [ipv4, ipv6].filter((address) => address !== undefined);
}

/** If a text cannot be the setting, returns what is expected instead. */
export const expectPublishAddress = (text: string) =>
  listAddresses(text).length !== split(text).length &&
  `an IPv4 address of this host, an IPv6 address that is not link-local, or one of each, such as ${ALL_ADDRESSES} for all`;

/**
 * What a client opens for a published address. It cannot open one that stands for all.
 *
 * @param machine name or address of the machine with the engine
 */
export function chooseHost(address: string, machine = "127.0.0.1"): string {
  if (address === ALL_IPV6) return machine === "127.0.0.1" ? "::1" : machine;
  return address === ALL_IPV4 ? machine : address;
}

/** An address and a port as a URL and `docker run --publish` have them. */
export const formatHostPort = (host: string, port: number) =>
  `${isIPv6(host) ? `[${host}]` : host}:${port}`;

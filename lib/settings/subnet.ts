/** IPv4 networks in CIDR form. */
import { isIPv4 } from "node:net";
import { Netmask, long2ip } from "netmask";

/** The network that an address with a prefix length is in; undefined for any other text. */
export function parseCidr(text: string): Netmask | undefined {
  const [, address, prefix] = /^(.+)\/(\d{1,2})$/.exec(text) ?? [];
  // Netmask alone would also accept octal numbers, short addresses and IPv6.
  return isIPv4(address) && Number(prefix) <= 32 ? new Netmask(text) : undefined;
}

/** Whether two networks in CIDR form overlap. An IPv6 network never does. */
export function overlaps(one: string, other: string): boolean {
  const a = parseCidr(one);
  const b = parseCidr(other);
  return a !== undefined && b !== undefined && (a.contains(b) || b.contains(a));
}

/** Whether an address belongs to a network in CIDR form; false for an invalid address. */
export function isInNetwork(address: string, cidr: string): boolean {
  return isIPv4(address) && parseCidr(cidr)?.contains(address) === true;
}

/** The offset of an address from the start of a network in CIDR form. */
export const offsetIn = (cidr: string, address: string) =>
  parseCidr(`${address}/32`)!.netLong - parseCidr(cidr)!.netLong;

/** The address at this offset from the start of a network in CIDR form. */
export const addressAt = (cidr: string, offset: number) =>
  long2ip(parseCidr(cidr)!.netLong + offset);

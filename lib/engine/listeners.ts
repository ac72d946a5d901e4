/** Reads which TCP ports programs on Linux listen on. */
import { long2ip } from "netmask";

/** A socket that waits for connections. */
export interface Listener {
  /** `0.0.0.0` for all IPv4 addresses; `::` for all IPv6 addresses, and usually all IPv4 addresses too. */
  address: string;
  port: number;
}

/** @param tables content of /proc/net/tcp and /proc/net/tcp6; see proc_net_tcp in the Linux kernel's documentation */
export function parseListeners(tables: string): Listener[] {
  const lines = tables.matchAll(/^ *\d+: ([0-9A-F]+):([0-9A-F]{4}) [0-9A-F:]+ 0A /gm);
  return [...lines].map(([, address, port]) => ({
    address: readAddress(address),
    port: parseInt(port, 16),
  }));
}

/** @param hex a little-endian 32-bit number; an IPv6 address consists of four such numbers */
function readAddress(hex: string): string {
  const bytes = Buffer.from(hex, "hex").swap32();
  if (bytes.length === 4) return long2ip(bytes.readUInt32BE());
  // An IPv6 socket can have an IPv4 address, such as ::ffff:127.0.0.1.
  if (/^0{20}ffff/.test(bytes.toString("hex"))) return long2ip(bytes.readUInt32BE(12));
  const groups = bytes.toString("hex").match(/.{4}/g)!;
  return new URL(`http://[${groups.join(":")}]`).hostname.slice(1, -1);
}

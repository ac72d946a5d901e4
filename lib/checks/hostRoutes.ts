/**
 * The networks that the host itself uses. If the lab's subnet overlaps one of them, Docker's route captures its
 * traffic, and the host can lose the connection to its router.
 */
import { long2ip } from "netmask";
import { isPrivate } from "../settings/addressPlan";
import { formatSet } from "../settings/hints";
import { overlaps, parseCidr } from "../settings/subnet";
import type { Check, Host, HostRoute } from "./host";
import { listConflictErrors } from "./messages";

/** @param text content of /proc/net/route, whose addresses are little-endian hexadecimal numbers */
export function parseRouteTable(text: string): HostRoute[] {
  const addressOf = (hex: string) => long2ip(Buffer.from(hex, "hex").readUInt32LE());
  return text
    .trim()
    .split("\n")
    .slice(1)
    .map((line) => {
      const [name, destination, gateway, , , , , mask] = line.trim().split(/\s+/);
      const prefix = parseInt(mask, 16).toString(2).replaceAll("0", "").length;
      const route: HostRoute = { network: `${addressOf(destination)}/${prefix}`, interface: name };
      if (parseInt(gateway, 16) > 0) route.gateway = addressOf(gateway);
      return route;
    });
}

interface UsedNetwork {
  network: string;
  /** Name of the interface. */
  name: string;
  /** Such as `the gateway 10.0.0.1`. */
  what: string;
}

/** The addresses, gateways and networks that the host uses, except the default route and Docker's networks. */
function listUsed({ networks, routes = [] }: Host): UsedNetwork[] {
  const dockerSubnets = networks.flatMap(({ subnets }) => subnets).map(parseCidr);
  const used: UsedNetwork[] = [];
  for (const { network, gateway, interface: name } of routes) {
    const isDefault = network === "0.0.0.0/0";
    if (!isDefault && dockerSubnets.some((subnet) => subnet?.contains(network))) continue;
    if (gateway) used.push({ network: `${gateway}/32`, name, what: `the gateway ${gateway}` });
    if (isDefault) continue;
    const kind = network.endsWith("/32") ? "the address" : "a route to";
    used.push({ network, name, what: `${kind} ${network.replace("/32", "")}` });
  }
  return used;
}

/** Refuses a subnet with an address, a gateway or a whole network that the host uses. */
export const checkRoutes: Check = ({ config }, host) => {
  const used = listUsed(host);
  const holders = used
    .filter(({ network }) => parseCidr(config.subnet)!.contains(network))
    .map(({ name, what }) => `${what} on interface ${name}`);
  const taken = [
    ...host.networks.flatMap(({ subnets }) => subnets),
    ...used.map(({ network }) => network),
  ];
  const candidates = Array.from({ length: 256 }, (_, i) => [
    `192.168.${(i + 42) % 256}.0/24`,
    `10.213.${i}.0/24`,
  ]);
  const free = candidates.flat().find((cidr) => !taken.some((other) => overlaps(cidr, other)));
  const help = `; to use a free one: ${formatSet("subnet", free ?? "in 172.16.0.0/12")}`;
  return listConflictErrors(
    config,
    "subnet",
    "a subnet that this host does not use",
    holders,
    help,
  );
};

/** Warns about larger private networks, such as a VPN's, that the site's subnet partly shadows. */
export const listHiddenRoutes = (subnet: string, host: Host): string[] =>
  listUsed(host)
    .filter(({ network }) => parseCidr(network)!.contains(subnet))
    .filter(({ network }) => isPrivate(network) && network !== subnet)
    .map(
      ({ network, name }) =>
        `subnet: this host reaches ${network} through interface ${name}; while the site runs, the part ${subnet} is unreachable`,
    );

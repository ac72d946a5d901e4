/**
 * The networks that the host itself uses. If the lab's subnet overlaps one of them, Docker's route captures its
 * traffic, and the host can lose the connection to its router.
 */
import { long2ip } from "netmask";
import { isPrivate } from "../settings/addressPlan";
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
      return {
        network: `${addressOf(destination)}/${prefix}`,
        interface: name,
        ...(parseInt(gateway, 16) && { gateway: addressOf(gateway) }),
      };
    });
}

/** The addresses, gateways and networks that the host uses, except the default route and Docker's networks. */
function listUsed({ networks, routes = [] }: Host) {
  const dockerSubnets = networks.flatMap(({ subnets }) => subnets).map(parseCidr);
  return routes.flatMap(({ network, gateway, interface: name }) => {
    const isDefault = network === "0.0.0.0/0";
    if (!isDefault && dockerSubnets.some((subnet) => subnet?.contains(network))) return [];
    const kind = network.endsWith("/32") ? "the address" : "a route to";
    const destination = { network, name, what: `${kind} ${network.replace("/32", "")}` };
    const nextHop = { network: `${gateway}/32`, name, what: `the gateway ${gateway}` };
    return [...(gateway ? [nextHop] : []), ...(isDefault ? [] : [destination])];
  });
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
  const help = `; to use a free one: npx pulumi config set subnet ${free ?? "in 172.16.0.0/12"}`;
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

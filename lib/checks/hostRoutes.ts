/**
 * The networks that the host itself uses. If the lab's subnet overlaps with one of them, Docker's route takes its
 * traffic. The host could then lose its router.
 */
import { long2ip } from "netmask";
import { isPrivate } from "../settings/addressPlan";
import { overlaps, parseCidr } from "../settings/subnet";
import type { Check, Host, Route } from "./host";
import { refuseHeld } from "./messages";

/** @param text as in /proc/net/route: addresses are hexadecimal numbers with the last byte first */
export function parseRoutes(text: string): Route[] {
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

/** What the host itself uses: addresses, gateways and networks. The default route and Docker's networks do not count. */
function listUsed({ networks, routes = [] }: Host) {
  const docker = networks.flatMap(({ subnets }) => subnets).map(parseCidr);
  return routes.flatMap(({ network, gateway, interface: name }) => {
    const isDefault = network === "0.0.0.0/0";
    if (!isDefault && docker.some((it) => it?.contains(network))) return [];
    const kind = network.endsWith("/32") ? "the address" : "a route to";
    const own = { network, name, what: `${kind} ${network.replace("/32", "")}` };
    const next = { network: `${gateway}/32`, name, what: `the gateway ${gateway}` };
    return [...(gateway ? [next] : []), ...(isDefault ? [] : [own])];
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
    ...used.map((it) => it.network),
  ];
  const candidates = Array.from({ length: 256 }, (_, i) => [
    `192.168.${(i + 42) % 256}.0/24`,
    `10.213.${i}.0/24`,
  ]);
  const free = candidates.flat().find((cidr) => !taken.some((it) => overlaps(cidr, it)));
  const help = `; free is: npx pulumi config set subnet ${free ?? "in 172.16.0.0/12"}`;
  return refuseHeld(config, "subnet", "a subnet that this host does not use", holders, help);
};

/** Lists larger private networks, such as those of a VPN, of which the site's subnet hides a part. */
export const listHiddenRoutes = (subnet: string, host: Host): string[] =>
  listUsed(host)
    .filter(({ network }) => parseCidr(network)!.contains(subnet))
    .filter(({ network }) => isPrivate(network) && network !== subnet)
    .map(
      ({ network, name }) =>
        `subnet: this host reaches ${network} by interface ${name}; while the site runs, it does not reach the part ${subnet}`,
    );

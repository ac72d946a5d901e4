/** Checks a site's IPv6 address against its machine, and against what is currently published there. */
import { isIPv4 } from "node:net";
import { isLoopback } from "../engine/address";
import { listVisitorPorts } from "../haproxy/ipv6";
import type { Topology } from "../plan/topology";
import { formatSet } from "../settings/hints";
import { formatInvalidSetting, type LabConfig } from "../settings/labConfig";
import { ALL_IPV6, parsePublishAddress } from "../settings/publishAddress";
import { keyOf, type Check, type Host } from "./host";

/** Whether the kernel cannot open IPv6 sockets at all. */
export const lacksIpv6 = (refused: Host["refused"]) =>
  Object.values(refused).includes("EAFNOSUPPORT");

/** Drops the IPv6 ports, for a machine without IPv6. Docker does the same for a port that has no host address. */
export function withoutIpv6(topology: Topology): Topology {
  const { balancer } = topology;
  const ports = balancer.ports.filter(({ ip }) => isIPv4(ip));
  return { ...topology, balancer: { ...balancer, ports } };
}

/** Refuses an IPv6 address that the machine lacks. `::` together with an IPv4 address is accepted even without IPv6. */
export function checkIpv6(config: LabConfig, refused: Host["refused"]): string[] {
  const { ipv4, ipv6 } = parsePublishAddress(config.publishAddress);
  if (ipv6 === undefined || (ipv6 === ALL_IPV6 && ipv4 !== undefined)) return [];
  const code = refused[keyOf({ ip: ipv6, port: config.httpPort })];
  if (code !== "EADDRNOTAVAIL" && code !== "EAFNOSUPPORT") return [];
  const lacking = code === "EAFNOSUPPORT" ? "IPv6" : `address ${ipv6}`;
  const command = formatSet("publishAddress", ipv4 ?? "127.0.0.1", { stack: config.stack });
  const help = config.site ? "" : `; to use only IPv4: ${command}`;
  return [
    formatInvalidSetting(
      config,
      "publishAddress",
      `addresses of this host, which has no ${lacking}${help}`,
    ),
  ];
}

/** Warns if the update leaves the site unreachable over IPv6, although it is configured or published there now. */
export const listIpv6Warnings: Check = ({ config, topology }, { containers, refused }) => {
  const { ipv4, ipv6 } = parsePublishAddress(config.publishAddress);
  if (config.orchestrator === "swarm") return [];
  if (ipv6 !== undefined) {
    const text = `publishAddress: this host has no IPv6, so the site is only on ${ipv4}`;
    return lacksIpv6(refused) ? [text] : [];
  }
  // A container that publishes one of the site's ports is about to release it. Otherwise, the update is refused.
  const planned = (["http", "https"] as const)
    .flatMap((scheme) => listVisitorPorts(topology.balancer.ports, scheme))
    .map(({ external }) => external);
  const closing = containers
    .filter(
      ({ sharedProxyVersion, ports }) =>
        !sharedProxyVersion && ports.some(({ ip, port }) => isIPv4(ip) && planned.includes(port)),
    )
    .flatMap(({ ports }) => ports)
    .find(({ ip, port }) => !isIPv4(ip) && planned.includes(port));
  // If the user restricts the site to this machine, do not advise opening it to others.
  if (closing === undefined || (isLoopback(ipv4!) && !isLoopback(closing.ip))) return [];
  return [
    `publishAddress: after this update, nobody can open the site at ${keyOf(closing)}; to keep IPv6: ` +
      formatSet("publishAddress", `${ipv4},${closing.ip}`, { stack: config.stack }),
  ];
};

import { isLoopback } from "../engine/address";
import { listVisitorPorts } from "../haproxy/ipv6";
import { formatSet, formatUnset } from "../settings/hints";
import { DEFAULTS } from "../settings/labConfig";
import { ALL_ADDRESSES } from "../settings/publishAddress";
import type { Check } from "./host";

/**
 * Warns if the site is not at the address or port that its visitors use. With `domain`, a local proxy can be the only
 * client, so only the update that changes the address or port warns.
 */
export const listAddressWarnings: Check = (
  { config, topology },
  { containers, engine, networks, recorded },
) => {
  const { server } = engine;
  const { domain, httpPort, httpsPort, publishAddress, stack } = config;
  const { containerName, ports } = topology.balancer;
  const currentPorts =
    containers.find(({ name, own }) => own && name === containerName)?.ports ?? [];
  // A site that shares its ports has them on the shared proxy.
  const sharedPorts = containers
    .filter(
      ({ sharedProxyVersion }) => sharedProxyVersion !== undefined && recorded.proxy?.entrance,
    )
    .flatMap((container) => container.ports);
  const wasOnLoopback = [...currentPorts, ...sharedPorts].some(
    ({ ip, port }) => port === httpsPort && isLoopback(ip),
  );
  const isOnLoopback = listVisitorPorts(ports, "http").every(({ ip }) => isLoopback(ip));
  const leavesDefaultPort =
    httpPort !== DEFAULTS.httpPort && currentPorts.some(({ port }) => port === DEFAULTS.httpPort);
  const warnings: string[] = [];
  if (isOnLoopback && (server !== undefined || (domain !== "" && !wasOnLoopback))) {
    const who = server ? `only ${server.host} itself` : "after this update, only this machine";
    warnings.push(
      `publishAddress: ${who} can open the site at ${publishAddress}; to open it to everybody: ` +
        formatSet("publishAddress", ALL_ADDRESSES, { stack }),
    );
  }
  if (domain !== "" && leavesDefaultPort) {
    warnings.push(
      `httpPort: after this update, the site is on port ${httpPort} instead of 80, which visitors and the certificate ` +
        `authority use; to keep port 80: ${formatUnset("httpPort", { stack })}`,
    );
  }
  if (networks.some(({ own, subnets }) => own && !subnets.includes(config.subnet))) {
    warnings.push(
      "subnet: this update interrupts the site until its nodes serve in the new network",
    );
  }
  return warnings;
};

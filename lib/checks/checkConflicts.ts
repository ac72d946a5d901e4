import { containersOf } from "../plan/topology";
import { formatInvalidSetting } from "../settings/labConfig";
import { parsePublishAddress } from "../settings/publishAddress";
import { overlaps } from "../settings/subnet";
import type { Check } from "./host";
import { checkIpv6 } from "./ipv6";
import { formatWithStack, FREE_PREFIX, listConflictErrors } from "./messages";

/** Finds conflicts over the subnet, the names and the host addresses that the site needs. */
export const checkConflicts: Check = ({ config, topology }, { containers, networks, refused }) => {
  // The site's own network is no conflict. If its name or subnet changes, it is deleted before the new one is created.
  const foreignNetworks = networks.filter(({ own }) => !own);
  const overlapping = foreignNetworks.flatMap((network) =>
    network.subnets
      .filter((cidr) => overlaps(config.subnet, cidr))
      .map((cidr) => `network ${formatWithStack(network, config)} has ${cidr}`),
  );
  const names = containersOf(topology).map(({ containerName }) => containerName);
  const nameConflicts = [
    ...foreignNetworks
      .filter(({ name }) => name === topology.network.name)
      .map((network) => `network ${formatWithStack(network, config)}`),
    ...containers
      .filter(({ name, own }) => !own && names.includes(name))
      .map((container) => `container ${formatWithStack(container, config)}`),
  ];
  const missingAddresses = Object.entries(refused)
    .filter(([, code]) => code === "EADDRNOTAVAIL")
    .map(([port]) => port.split(":")[0]);
  return [
    ...listConflictErrors(
      config,
      "subnet",
      "a subnet that no other Docker network overlaps",
      overlapping,
    ),
    ...listConflictErrors(config, "namePrefix", FREE_PREFIX, nameConflicts),
    ...(["publishAddress", "adminAddress"] as const)
      .filter((key) => missingAddresses.includes(parsePublishAddress(config[key]).ipv4 ?? ""))
      .map((key) =>
        formatInvalidSetting(config, key, "an IPv4 address of this host, or 0.0.0.0 for all"),
      ),
    ...checkIpv6(config, refused),
  ];
};

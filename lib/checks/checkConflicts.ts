import { refusal } from "../settings/labConfig";
import { parsePublishAddress } from "../settings/publishAddress";
import { overlaps } from "../settings/subnet";
import { containersOf } from "../plan/topology";
import type { Check } from "./host";
import { checkIpv6 } from "./ipv6";
import { attribute, FREE_PREFIX, refuseHeld } from "./messages";

/** Finds what has a subnet, a name or an address that the site needs. */
export const checkConflicts: Check = ({ config, topology }, { containers, networks, refused }) => {
  // The site's own network is no conflict. If its name or subnet changes, it is deleted before the new one is created.
  const others = networks.filter(({ own }) => !own);
  const overlapping = others.flatMap((network) =>
    network.subnets
      .filter((cidr) => overlaps(config.subnet, cidr))
      .map((cidr) => `network ${attribute(network, config)} has ${cidr}`),
  );
  const names = containersOf(topology).map(({ containerName }) => containerName);
  const namesakes = [
    ...others
      .filter(({ name }) => name === topology.network.name)
      .map((it) => `network ${attribute(it, config)}`),
    ...containers
      .filter(({ name, own }) => !own && names.includes(name))
      .map((container) => `container ${attribute(container, config)}`),
  ];
  const missing = Object.entries(refused)
    .filter(([, code]) => code === "EADDRNOTAVAIL")
    .map(([port]) => port.split(":")[0]);
  return [
    ...refuseHeld(config, "subnet", "a subnet that no other Docker network overlaps", overlapping),
    ...refuseHeld(config, "namePrefix", FREE_PREFIX, namesakes),
    ...(["publishAddress", "adminAddress"] as const)
      .filter((key) => missing.includes(parsePublishAddress(config[key]).ipv4 ?? ""))
      .map((key) => refusal(config, key, "an IPv4 address of this host, or 0.0.0.0 for all")),
    ...checkIpv6(config, refused),
  ];
};

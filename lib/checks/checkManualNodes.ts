import { containersOf } from "../plan/topology";
import type { Check } from "./host";
import { refuseHeld } from "./messages";

/** The keys that can take something from a node that was added by hand, and what is allowed instead. */
const ALLOWED = {
  nodeCount: "a number that leaves the nodes added by hand their names and addresses",
  subnet: "the network of the containers added by hand",
  namePrefix: "the prefix of the containers added by hand",
};

/**
 * An update must not take the name, the address or the network of a node that was added by hand. Another container in the
 * network, such as a database, would prevent its replacement when the site is already stopped.
 */
export const checkHandMade: Check = ({ config, topology }, { containers, networks }) => {
  // Docker chooses the address of a route's relay, so the plan has none.
  const planned = containersOf(topology)
    .flatMap(({ name, address }) => [name, address])
    .filter(Boolean);
  const nodes = containers.flatMap(({ addresses = {}, entrance, hand, name, own }) => {
    const network = networks.find((network) => network.own && network.name in addresses);
    if (network === undefined || entrance || (own && hand === undefined)) return [];
    const address = addresses[network.name];
    const isInTheWay = planned.includes(hand ?? "") || planned.includes(address);
    const key =
      network.name !== topology.network.name
        ? "namePrefix"
        : !network.subnets.includes(config.subnet)
          ? "subnet"
          : isInTheWay && "nodeCount";
    const leave = own ? undefined : `docker network disconnect ${network.name} ${name}`;
    return [{ name: hand ?? name, address, key, leave }];
  });
  return (["nodeCount", "subnet", "namePrefix"] as const).flatMap((key) => {
    const affected = nodes.filter((node) => node.key === key);
    const holders = affected.map(({ name, address }) => `${name} at ${address}`);
    const names = affected.flatMap(({ leave, name }) => (leave ? [] : name)).join(" ");
    const ways = [
      ...(names ? [`npx scaling-lab node remove ${names} --stack ${config.stack}`] : []),
      ...affected.flatMap(({ leave }) => leave ?? []),
    ];
    return refuseHeld(config, key, ALLOWED[key], holders, `, or run: ${ways.join(" && ")}`);
  });
};

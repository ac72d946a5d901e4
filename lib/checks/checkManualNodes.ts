import { containersOf } from "../plan/topology";
import type { Check } from "./host";
import { listConflictErrors } from "./messages";

/** The keys whose value can conflict with a manually added node, and what is allowed instead. */
const ALLOWED = {
  nodeCount: "a number that does not need the names and addresses of manually added nodes",
  subnet: "the network of the manually added containers",
  namePrefix: "the prefix of the manually added containers",
};

/**
 * An update must not take the name, address or network of a manually added node. Any other foreign container on the
 * network, such as a database, would block the network's replacement after the site has already stopped.
 */
export const checkManualNodes: Check = ({ config, topology }, { containers, networks }) => {
  // Docker chooses the address of a route's relay, so the plan has none.
  const planned = containersOf(topology)
    .flatMap(({ name, address }) => [name, address])
    .filter(Boolean);
  const nodes = containers.flatMap(
    ({ addresses = {}, sharedProxyVersion, manualNodeName, name, own }) => {
      const network = networks.find((network) => network.own && network.name in addresses);
      if (network === undefined || sharedProxyVersion || (own && manualNodeName === undefined))
        return [];
      const address = addresses[network.name];
      const isPlanned = planned.includes(manualNodeName ?? "") || planned.includes(address);
      let key: keyof typeof ALLOWED | undefined;
      if (network.name !== topology.network.name) key = "namePrefix";
      else if (!network.subnets.includes(config.subnet)) key = "subnet";
      else if (isPlanned) key = "nodeCount";
      const disconnect = own ? undefined : `docker network disconnect ${network.name} ${name}`;
      return [{ name: manualNodeName ?? name, address, key, disconnect }];
    },
  );
  return (["nodeCount", "subnet", "namePrefix"] as const).flatMap((key) => {
    const affected = nodes.filter((node) => node.key === key);
    const holders = affected.map(({ name, address }) => `${name} at ${address}`);
    const names = affected.flatMap(({ disconnect, name }) => (disconnect ? [] : name)).join(" ");
    const commands = [
      ...(names ? [`npx scaling-lab node remove ${names} --stack ${config.stack}`] : []),
      ...affected.flatMap(({ disconnect }) => disconnect ?? []),
    ];
    return listConflictErrors(
      config,
      key,
      ALLOWED[key],
      holders,
      `, or run: ${commands.join(" && ")}`,
    );
  });
};

import { containersOf } from "../plan/topology";
import type { Check, DeclaredLab, Host } from "./host";
import { listConflictErrors } from "./messages";

/** The keys whose value can conflict with a manually added node, and what is allowed instead. */
const ALLOWED = {
  nodeCount: "a number that does not need the names and addresses of manually added nodes",
  subnet: "the network of the manually added containers",
  namePrefix: "the prefix of the manually added containers",
};

/** A container on the site's network that is in the way of a setting. */
interface Conflict {
  key: keyof typeof ALLOWED;
  name: string;
  address: string;
  /** The command that takes a foreign container off the network; undefined for a manually added node. */
  disconnect?: string;
}

/**
 * An update must not take the name, address or network of a manually added node. Any other foreign container on the
 * network, such as a database, would block the network's replacement after the site has already stopped.
 */
export const checkManualNodes: Check = (site, host) => {
  const { config } = site;
  const conflicts = findConflicts(site, host);
  const problems: string[] = [];
  for (const key of ["nodeCount", "subnet", "namePrefix"] as const) {
    const affected = conflicts.filter((conflict) => conflict.key === key);
    const holders = affected.map(({ name, address }) => `${name} at ${address}`);
    const help = `, or run: ${listCommands(affected, config.stack).join(" && ")}`;
    problems.push(...listConflictErrors(config, key, ALLOWED[key], holders, help));
  }
  return problems;
};

function findConflicts(
  { config, topology }: DeclaredLab,
  { containers, networks }: Host,
): Conflict[] {
  // Docker chooses the address of a route's relay, so the plan has none.
  const planned = containersOf(topology)
    .flatMap(({ name, address }) => [name, address])
    .filter(Boolean);
  const conflicts: Conflict[] = [];
  for (const { addresses = {}, sharedProxyVersion, manualNodeName, name, own } of containers) {
    if (sharedProxyVersion || (own && manualNodeName === undefined)) continue;
    const network = networks.find((network) => network.own && network.name in addresses);
    if (network === undefined) continue;
    const address = addresses[network.name];
    let key: Conflict["key"];
    if (network.name !== topology.network.name) key = "namePrefix";
    else if (!network.subnets.includes(config.subnet)) key = "subnet";
    else if (planned.includes(manualNodeName ?? "") || planned.includes(address)) key = "nodeCount";
    else continue;
    const disconnect = own ? undefined : `docker network disconnect ${network.name} ${name}`;
    conflicts.push({ key, name: manualNodeName ?? name, address, disconnect });
  }
  return conflicts;
}

/** The commands that resolve the conflicts. */
function listCommands(conflicts: Conflict[], stack: string): string[] {
  const nodes: string[] = [];
  const disconnects: string[] = [];
  for (const { name, disconnect } of conflicts) {
    if (disconnect) disconnects.push(disconnect);
    else nodes.push(name);
  }
  if (nodes.length === 0) return disconnects;
  return [`npx scaling-lab node remove ${nodes.join(" ")} --stack ${stack}`, ...disconnects];
}

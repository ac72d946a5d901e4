/** The decisions of `npx scaling-lab node`. Pure functions. */
import { toShortContainerId } from "../../lib/engine/containerName";
import { planAddresses } from "../../lib/settings/addressPlan";
import { aliasesOf, buildContainerSettings, KEY_FILE } from "../../lib/plan/containerSettings";
import { addressAt, parseCidr } from "../../lib/settings/subnet";
import { labLabels } from "../../lib/engine/labels";
import { MEBIBYTE } from "../../lib/engine/units";
import { BALANCER_NAME, COLLECTOR_NAME, STOP_SECONDS } from "../../lib/plan/topology";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import { NODE_NAME } from "../../lib/haproxy/render";
import type { Inputs } from "../../lib/provider/containers/properties";
import type { LabContainer } from "../../lib/status/containers";
import type { SiteInventory, DeclaredNodeSpec } from "./inventory";
import { UsageError } from "../cli/usageError";
import { suffixOf } from "../../lib/settings/nodeName";
import { formatSet } from "../../lib/settings/hints";

const commandToScale = (nodes: number, stack: string) =>
  formatSet("nodeCount", nodes, { stack, deploys: true });

/**
 * @throws UsageError if the name is invalid
 * @throws Error if the name is in use, or if the site does not support manually added nodes
 */
export function checkNewNodeName(
  name: string,
  { stack, containers }: SiteInventory,
  cluster: ClusterView,
): void {
  if (!NODE_NAME.test(name)) {
    const allowed = "1 to 63 of a-z 0-9 and, inside, -";
    throw new UsageError(`node name: got ${JSON.stringify(name)}, expected ${allowed}`);
  }
  // On a Swarm the balancer does not know which nodes are declared.
  const declaredContainers = listDeclared(containers);
  const names = [...cluster.declared, ...declaredContainers].map((node) => node.name);
  const declared = [...new Set(names)].filter((nodeName) => !suffixOf(nodeName));
  if ([...cluster.declared, ...(cluster.members ?? [])].some((node) => node.hasAgent === false)) {
    throw new Error(
      "the application's image has no Serf agent, so the balancer cannot find manually added nodes; " +
        `if several containers may share its data, add a node with: ${commandToScale(declaredContainers.length + 1, stack)}`,
    );
  }
  if (declared.includes(name)) {
    throw new Error(
      `${name} is a declared node, like all of ${summarize(declared)}. Choose another name, or declare one more node ` +
        `with: ${commandToScale(declared.length + 1, stack)}`,
    );
  }
  if (name === BALANCER_NAME) throw new Error(`${name} is the name of the balancer`);
  if (name === COLLECTOR_NAME) throw new Error(`${name} is the name of the log collector`);
  const existing = containers.find((container) => container.name === name);
  if (existing !== undefined) {
    const { containerName, state } = existing;
    const problem = `${name} exists already: its container ${containerName} is ${state}`;
    const start = state === "exited" ? `start it with: docker start ${containerName}, or ` : "";
    throw new Error(
      `${problem}; ${start}remove it with: npx scaling-lab node remove ${name} --stack ${stack}`,
    );
  }
}

/** The nodes that `nodeCount` counts. */
const listDeclared = (containers: LabContainer[]) =>
  containers.filter(
    ({ name, role, origin }) => role === "backend" && origin === "pulumi" && !suffixOf(name),
  );

function summarize(names: string[]): string {
  return names.length > 2 ? `${names[0]} to ${names.at(-1)}` : names.join(", ");
}

/**
 * Chooses the highest free address of Docker's range. Docker allocates from the lowest, so a container from `docker
 * run` does not inherit the address, and with it the requests, of a node that was just removed.
 */
export function chooseAddress({ network, containers }: SiteInventory): string {
  const { dockersRange } = planAddresses(network.subnet);
  const taken = containers.map(({ address }) => address);
  // The last address of a network is its broadcast address.
  for (let i = parseCidr(dockersRange)!.size - 2; i >= 0; i--) {
    const address = addressAt(dockersRange, i);
    if (!taken.includes(address)) return address;
  }
  throw new Error(`all addresses for manually added nodes are in use: ${dockersRange}`);
}

/** Without an address, Docker chooses one, as on a Swarm. */
interface NewNode {
  name: string;
  address?: string;
}

/**
 * Builds the container inputs of a manually added node, in the form that Pulumi uses for a declared one. The node has
 * no host port.
 *
 * @param key the gossip key
 */
export function buildManualNodeInputs(
  { name, address }: NewNode,
  {
    id,
    stack,
    namePrefix,
    network,
  }: Pick<SiteInventory, "id" | "stack" | "namePrefix" | "network">,
  { image, env, memory }: DeclaredNodeSpec,
  key: string,
): Inputs {
  // The environment of a declared node decides whether the log lines are forwarded.
  const added = { name, role: "backend", forwardsLogs: false } as const;
  const settings = buildContainerSettings(added, "hand", { env: {}, hasAgent: true });
  // The last value of a variable wins.
  const variables = new Map(
    [...env, ...settings.envs].map((entry) => [entry.split("=")[0], entry]),
  );
  return {
    ...settings,
    name: namePrefix + name,
    image,
    hostname: name,
    envs: [...variables.values()],
    labels: [...labLabels(id, stack), ...settings.labels],
    stopTimeout: STOP_SECONDS,
    memory: memory / MEBIBYTE,
    memorySwap: memory / MEBIBYTE,
    networksAdvanced: [{ name: network.name, ipv4Address: address, aliases: aliasesOf(added) }],
    uploads: [{ file: KEY_FILE.path, content: key, permissions: KEY_FILE.permissions }],
    start: false,
  };
}

/**
 * Finds the container of a manually added node.
 *
 * @throws Error for any other name, with the command to use instead
 */
export function chooseRemoval(name: string, { stack, containers }: SiteInventory): LabContainer {
  const container = containers.find((container) =>
    [container.name, toShortContainerId(container.id)].includes(name),
  );
  if (container?.origin === "hand") return container;
  if (name === BALANCER_NAME) throw new Error(`${name} is the balancer`);
  if (container !== undefined) {
    const fewer = Math.max(1, listDeclared(containers).length - 1);
    const help = suffixOf(name)
      ? "for fewer nodes change deploy.replicas in the compose file"
      : `for fewer nodes run: ${commandToScale(fewer, stack)}`;
    throw new Error(`${name} is a declared node, not a manually added one; ${help}`);
  }
  const manualNames = containers
    .filter(({ origin }) => origin === "hand")
    .map((container) => container.name);
  const existing = manualNames.join(", ") || "none";
  throw new UsageError(`there is no manually added node ${name}; there is: ${existing}`);
}

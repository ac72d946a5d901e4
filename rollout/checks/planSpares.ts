/**
 * Spare nodes run the new version while an update replaces the regular nodes. There are as many as the largest group
 * has nodes, so an update takes no capacity away, and a version that does not serve replaces no node.
 */
import type { BackendFindings, Host, SparePlan } from "../../lib/checks/host";
import { maxNodesForNeighbours, explainNeighbours } from "../../lib/checks/neighbours";
import { containersOf, type Backend, type Topology } from "../../lib/plan/topology";
import { planAddresses } from "../../lib/settings/addressPlan";
import { formatSet } from "../../lib/settings/hints";
import { suffixOf } from "../../lib/settings/nodeName";
import { chooseGroupCount, splitIntoGroups } from "../groups";
import { hasNodeThatCanServe } from "./nodes";

type GroupedBackend = Backend & Pick<BackendFindings, "groupCount">;

/** The number of groups of a service, for `splitIntoGroups`. */
export const groupCountOf = (backend: GroupedBackend): number =>
  backend.groupCount ?? chooseGroupCount(backend.config.rollingSteps, findOrder(backend));

/**
 * Finds free names and addresses for the spare nodes of a service.
 *
 * @param site the topology of all services
 * @param stopFirstReason why an update must not run an extra container of the application
 */
export function planSpares(
  site: Topology,
  backend: GroupedBackend,
  host: Pick<Host, "containers" | "neighbours">,
  stopFirstReason = findStopFirstReason(backend, host),
): SparePlan {
  const { config, nodes: replaced, service } = backend;
  const { containers, neighbours = Infinity } = host;
  const base = service ? `${service}.spare` : "spare";
  const leftovers = containers.flatMap(({ own, spare, manualNodeName }) =>
    own && spare && manualNodeName?.startsWith(base) ? [manualNodeName] : [],
  );
  // Without running nodes, there are no clients that an update could interrupt.
  if (!hasNodeThatCanServe(backend, host)) return { nodes: [], leftovers };

  const { nodeCount, namePrefix, subnet } = config;
  const wanted = splitIntoGroups(replaced, groupCountOf(backend))[0].length;
  const taken = new Set([
    ...containers.flatMap(({ name, addresses = {} }) => [name, addresses[site.network.name]]),
    ...containersOf(site).map(({ address }) => address),
  ]);
  const addresses = planAddresses(subnet)
    .listUnreserved(site.config.nodeCount)
    .filter((address) => !taken.has(address));
  const [limit] = [
    { max: stopFirstReason ? 0 : wanted, reason: stopFirstReason },
    {
      max: Math.max(0, maxNodesForNeighbours(neighbours) - nodeCount),
      reason: explainNeighbours(neighbours, nodeCount + wanted),
    },
    { max: addresses.length, reason: `because ${subnet} has too few free addresses` },
  ].sort((a, b) => a.max - b.max);
  const nodes = Array.from({ length: wanted + containers.length }, (_, i) => `${base}${i + 1}`)
    .filter((name) => !taken.has(namePrefix + name))
    .slice(0, Math.min(wanted, limit.max))
    .map((name, i) => {
      const identity = { name, containerName: namePrefix + name, address: addresses[i], ports: [] };
      return { ...replaced[0], ...identity };
    });
  if (nodes.length === wanted) return { nodes, leftovers };
  const effect =
    nodeCount === 1
      ? "requests wait until the new version serves, and fail after 30 s"
      : `up to ${wanted - nodes.length} of ${nodeCount} nodes are missing during an update`;
  const warning = `${effect}, ${limit.reason}`;
  if (nodes.length === 0) return { nodes, leftovers, warning, inPlace: true };
  return { nodes, leftovers, warning };
}

/** The update order that the user has chosen, if any. */
export const findOrder = ({ app, config }: Backend) => config.updateOrder || app.rollout?.order;

/**
 * Why an update must not run an extra container of the application; undefined if it may.
 *
 * @param current name of the container that runs the application now
 */
export function findStopFirstReason(
  backend: Backend,
  host: Pick<Host, "containers">,
  current = backend.nodes[0].containerName,
): string | undefined {
  const { app, nodes } = backend;
  const order = findOrder(backend);
  if (order) return order === "stop-first" ? "because the update order is stop-first" : undefined;
  // An application with several nodes already shares its volumes between containers.
  if (!app.rollout || nodes.length > 1) return undefined;
  const container = host.containers.find(({ name }) => name === current);
  const written = app.rollout.writableMounts[0] ?? container?.writableSources?.[0];
  return written && explainWriter(nodes[0].name, written);
}

/** The reason for stop-first if a service's only node writes to a volume or a host path. */
export function explainWriter(node: string, written: string): string {
  const command = formatSet(`updateOrder${suffixOf(node)}`, "start-first");
  return `because ${node} writes to ${written}; if two containers may do this at once without damaging the data, run: ${command}`;
}

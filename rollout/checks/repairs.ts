/** Finds what an update must repair although no setting has changed: containers that do not serve or are undeclared. */
import type { ContainerNames, DeclaredLab, EngineFindings, Host } from "../../lib/checks/host";
import { findNameBeforeParking } from "../../lib/engine/containerName";
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import { isInRotation, isUp } from "../../lib/haproxy/serverStatus";
import { backendsOf, containersOf } from "../../lib/plan/topology";
import { isNodeOf } from "./nodes";

type Repairs = Pick<EngineFindings, "toRestore" | "surplus" | "unrecorded">;

export function findRepairs(
  { config: { namePrefix }, topology }: DeclaredLab,
  { containers, unrecordedObjects }: Pick<Host, "containers" | "unrecordedObjects">,
  cluster?: ClusterView,
): Repairs {
  const declared = containersOf(topology);
  const managed = containers.filter(
    ({ own, manualNodeName }) => own && manualNodeName === undefined,
  );
  const names = declared.map(({ containerName }) => containerName);
  const isNodeInRotation = (name: string) =>
    cluster?.servers?.some((server) => server.name === name && isInRotation(server));
  const toRestore = declared.filter(({ name, containerName, role }) => {
    const state = managed.find((container) => container.name === containerName)?.state;
    // This update creates the container.
    if (state === undefined) return false;
    if (state !== "running") return true;
    if (role === "balancer") return cluster?.servers === undefined;
    // An interrupted update can have drained a node, which the balancer then no longer knows.
    return role === "backend" && isNodeInRotation(name) === false;
  });
  const isNode = (name: string) => backendsOf(topology).some((backend) => isNodeOf(backend, name));
  // With another prefix, all containers are replaced.
  const surplus = managed
    .filter(({ name }) => !names.includes(name) && name.startsWith(namePrefix))
    .map(({ name }) => ({ name: name.slice(namePrefix.length), containerName: name }))
    .filter(({ name, containerName }) => isNode(name) || unrecordedObjects.includes(containerName));
  // A parked node that is no longer declared is restored first, and then removed like the others.
  const parked = surplus
    .map(({ name }) => findNameBeforeParking(name))
    .filter((name) => name !== undefined)
    .map((name) => ({ name, containerName: namePrefix + name }))
    .filter(({ containerName }) => !names.includes(containerName));
  const unrecorded = declared
    .filter(
      ({ name, containerName }) =>
        unrecordedObjects.includes(containerName) && isNodeInRotation(name),
    )
    .map(({ name }) => name);
  return { toRestore: toNames(toRestore), surplus: toNames([...surplus, ...parked]), unrecorded };
}

/** Whether a failed update has left the balancer with its haproxy.cfg, or with the health check of a node turned off. */
export const hasUnfinishedPush = ({ hasUnfinishedPush, servers }: Partial<ClusterView> = {}) =>
  hasUnfinishedPush || servers?.some((server) => isInRotation(server) && !isUp(server));

const toNames = (containers: { name: string; containerName: string }[]): ContainerNames =>
  Object.fromEntries(containers.map(({ name, containerName }) => [name, containerName]));

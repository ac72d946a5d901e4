/** Finds what an update must repair although no setting has changed: containers that do not serve or are undeclared. */
import type { ClusterView } from "../../lib/haproxy/protocol/control";
import { backendsOf, containersOf } from "../../lib/plan/topology";
import type { ContainerNames, DeclaredLab, EngineFindings, Host } from "../../lib/checks/host";

type Repairs = Pick<EngineFindings, "waiting" | "surplus" | "unrecorded">;

export function findWaiting(
  { config: { namePrefix }, topology }: DeclaredLab,
  { containers, unrecordedObjects }: Pick<Host, "containers" | "unrecordedObjects">,
  cluster?: ClusterView,
): Repairs {
  const declared = containersOf(topology);
  const managed = containers.filter(
    ({ own, manualNodeName }) => own && manualNodeName === undefined,
  );
  const names = declared.map(({ containerName }) => containerName);
  const isUp = (name: string) =>
    cluster?.servers?.some((server) => server.name === name && server.status.startsWith("UP")) ??
    false;
  const isPushed = (name: string) => cluster?.declared.some((node) => node.name === name) ?? false;
  const waiting = declared.filter(({ name, containerName, role }) => {
    const state = managed.find((container) => container.name === containerName)?.state;
    // This update creates the container.
    if (state === undefined) return false;
    if (state !== "running") return true;
    if (role === "balancer") return cluster?.servers === undefined;
    return role === "backend" && isPushed(name) && !isUp(name);
  });
  // With another prefix, all containers are replaced.
  const surplus = managed
    .filter(({ name }) => !names.includes(name) && name.startsWith(namePrefix))
    .map(({ name }) => ({ name: name.slice(namePrefix.length), containerName: name }))
    .filter(
      ({ name, containerName }) => /^s\d+$/.test(name) || unrecordedObjects.includes(containerName),
    );
  return {
    waiting: toNames(waiting),
    surplus: toNames(surplus),
    unrecorded: backendsOf(topology)
      .flatMap(({ nodes }) => nodes)
      .filter(({ name, containerName }) => unrecordedObjects.includes(containerName) && isUp(name))
      .map(({ name }) => name),
  };
}

const toNames = (containers: { name: string; containerName: string }[]): ContainerNames =>
  Object.fromEntries(containers.map(({ name, containerName }) => [name, containerName]));

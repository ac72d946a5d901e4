/** Finds the containers that the nodes of a service have before an update. */
import type { Host } from "../../lib/checks/host";
import { findNameBeforeParking } from "../../lib/engine/containerName";
import { PREVIOUS } from "../../lib/engine/labels";
import type { Backend } from "../../lib/plan/topology";
import { suffixOf } from "../../lib/settings/nodeName";

type Engine = Pick<Host, "containers">;

/** Names of the declared nodes whose containers run. */
export function listRunningNodes({ nodes }: Backend, { containers }: Engine): Set<string> {
  const ownRunning = containers.filter(({ own, state }) => own && state === "running");
  const names = new Set(ownRunning.map(({ name }) => name));
  const running = nodes.filter(({ containerName }) => names.has(containerName));
  return new Set(running.map(({ name }) => name));
}

/** Names of the declared nodes that have a container, even a stopped or parked one. */
export function listNodesWithContainer({ nodes }: Backend, { containers }: Engine): Set<string> {
  const names = new Set(containers.filter(({ own }) => own).map(({ name }) => name));
  const nodesWithContainer = nodes.filter(
    ({ containerName }) => names.has(containerName) || names.has(containerName + PREVIOUS),
  );
  return new Set(nodesWithContainer.map(({ name }) => name));
}

/** Whether a name is that of a regular or spare node of the service, such as `s3` or `api.spare1`. */
export function isNodeOf({ service }: Pick<Backend, "service">, name: string): boolean {
  if (!service) return /^(s|spare)\d+$/.test(name);
  return suffixOf(name) === `.${service}` && /\.(spare)?\d+$/.test(name);
}

/** Whether any node of the service runs, including surplus and spare nodes, or is parked and will run again. */
export function hasNodeThatCanServe(backend: Backend, { containers }: Engine): boolean {
  const { namePrefix } = backend.config;
  return containers.some(({ name, own, state }) => {
    if (!own || !name.startsWith(namePrefix)) return false;
    const node = name.slice(namePrefix.length);
    const parked = findNameBeforeParking(node);
    if (parked) return isNodeOf(backend, parked);
    return state === "running" && isNodeOf(backend, node);
  });
}

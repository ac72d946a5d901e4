/**
 * Decides which `VOLUME`s of an image several nodes may share. An image that the update builds or pulls is not known
 * yet, so the provider enforces the decision later; see hosting/resources/imageVolumes.ts.
 */
import type { BackendFindings } from "../../lib/checks/host";
import type { HostingState } from "../state";
import { countReplicas } from "../compose/model";
import type { VolumeNames } from "../compose/volumeRecord";
import type { Backend } from "../../lib/plan/topology";
import { isSet } from "../../lib/settings/labConfig";

/** Whether the user has chosen the number of nodes explicitly. The default of `nodeCount` does not count. */
function isCountChosen({ app, config }: Backend): boolean {
  const replicas = app.compose && countReplicas(app.compose.model.services[app.compose.service]);
  return isSet(config, "nodeCount") || (replicas ?? 1) > 1;
}

/**
 * By choosing several nodes, the user accepts the volumes of the current image, but not those that a later image adds.
 *
 * @param isDeployed whether the service had nodes after the last update
 * @param volumes the service's current anonymous volumes
 */
export function listShareable(
  backend: Backend,
  isDeployed: boolean,
  volumes: VolumeNames,
): BackendFindings["shareable"] {
  if (backend.nodes.length === 1) return undefined;
  if (!isCountChosen(backend)) return [];
  return isDeployed ? Object.keys(volumes) : "all";
}

/** Whether the state has nodes for this service of a compose file. */
export function hasRecordedNodes({ app, nodes, service: route }: Backend, recorded: HostingState) {
  const isSameService = route !== "" || recorded.services?.web === app.compose!.service;
  return isSameService && recorded.addresses.has(nodes[0].name);
}

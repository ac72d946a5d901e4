/**
 * Decides which `VOLUME`s of an image several nodes may share. An image that the update builds or pulls is not known
 * yet, so hosting/resources/composeVolumes.ts enforces the decision later.
 */
import type { BackendFindings } from "../../lib/checks/host";
import type { HostingHost } from "../state";
import { countReplicas } from "../compose/model";
import { toMountPath } from "../compose/anonymousVolumes";
import type { VolumeNames } from "../compose/volumeRecord";
import type { Backend } from "../../lib/plan/topology";
import { isSet } from "../../lib/settings/labConfig";
import { formatSet } from "../../lib/settings/hints";

/** Whether the user has chosen the number of nodes explicitly. The default of `nodeCount` does not count. */
function isCountChosen({ app, config }: Backend): boolean {
  const { model, service } = app.compose!;
  return isSet(config, "nodeCount") || (countReplicas(model.services[service]) ?? 1) > 1;
}

/**
 * By choosing several nodes, the user accepts the volumes of the current image, but not those that a later image adds.
 *
 * @param volumes the service's current anonymous volumes
 */
export function listShareable(
  backend: Backend,
  { recorded }: Pick<HostingHost, "recorded">,
  volumes: VolumeNames,
): BackendFindings["shareable"] {
  const { app, nodes, service: route } = backend;
  if (!app.compose || nodes.length === 1) return undefined;
  const isSameService = route !== "" || recorded.services?.web === app.compose.service;
  const isDeployed = isSameService && recorded.addresses.has(nodes[0].name);
  const hasSeveral = isSameService && recorded.addresses.has(nodes[1].name);
  if (isCountChosen(backend)) return isDeployed ? Object.keys(volumes) : "all";
  // Older sites may already share a volume between nodes, and have to keep working.
  return hasSeveral ? Object.keys(volumes) : [];
}

/** Warns if nodes share a `VOLUME` although the user has not chosen the number of nodes. */
export function listSharedVolumeWarnings(
  backend: Backend,
  shareable: BackendFindings["shareable"],
): string[] {
  if (!Array.isArray(shareable) || isCountChosen(backend)) return [];
  const { model, service } = backend.app.compose!;
  const listed = (model.services[service].volumes ?? []).map(({ target }) => toMountPath(target));
  const paths = shareable.filter((path) => !listed.includes(path));
  if (paths.length === 0) return [];
  const { nodeCount } = backend.config;
  return [
    `nodeCount: ${nodeCount} nodes write to VOLUME ${paths.join(", ")} of their image, and could damage the data; ` +
      `for one node, run: ${formatSet("nodeCount", 1)}; to accept it, set nodeCount to ${nodeCount}`,
  ];
}

/**
 * Decides which `VOLUME`s of an image several nodes may share. Only the update knows an image that it builds or pulls, so
 * hosting/resources/composeVolumes.ts refuses the others.
 */
import type { BackendFindings } from "../../lib/checks/host";
import type { HostingHost } from "../state";
import { countCopies } from "../compose/stopped";
import { toMountPath } from "../compose/anonymousVolumes";
import type { VolumeNames } from "../compose/volumeRecord";
import type { Backend } from "../../lib/plan/topology";
import { isSet } from "../../lib/settings/labConfig";

/** Whether the user has chosen several nodes. The default of `nodeCount` is no choice. */
function isCountChosen({ app, config }: Backend): boolean {
  const { model, service } = app.compose!;
  return isSet(config, "nodeCount") || (countCopies(model.services[service]) ?? 1) > 1;
}

/**
 * A user who chooses several nodes accepts the volumes that the image has then, but not those of a later image.
 *
 * @param volumes the anonymous volumes that the service has
 */
export function listShareable(
  backend: Backend,
  { recorded }: Pick<HostingHost, "recorded">,
  volumes: VolumeNames,
): BackendFindings["shareable"] {
  const { app, nodes, service: route } = backend;
  if (!app.compose || nodes.length === 1) return undefined;
  const isSameService = route !== "" || recorded.services?.web === app.compose.service;
  const [isDeployed, hasSeveral] = nodes.map(
    ({ name }) => isSameService && recorded.addresses.has(name),
  );
  if (isCountChosen(backend)) return isDeployed ? Object.keys(volumes) : "all";
  // Earlier versions did not refuse this, and their sites continue.
  return hasSeveral ? Object.keys(volumes) : [];
}

/** Warns about a site whose nodes use a `VOLUME` together, although the user has not chosen their number. */
export function mentionShared(backend: Backend, shareable: BackendFindings["shareable"]): string[] {
  if (!Array.isArray(shareable) || isCountChosen(backend)) return [];
  const { model, service } = backend.app.compose!;
  const listed = (model.services[service].volumes ?? []).map(({ target }) => toMountPath(target));
  const paths = shareable.filter((path) => !listed.includes(path));
  if (paths.length === 0) return [];
  const { nodeCount } = backend.config;
  return [
    `nodeCount: ${nodeCount} nodes write to VOLUME ${paths.join(", ")} of their image, and could damage the data; ` +
      `for one node, run: npx pulumi config set nodeCount 1; to accept it, set nodeCount to ${nodeCount}`,
  ];
}

/** Decides to which versions a site can roll back. Pure functions. */
import type { HostingState } from "../../hosting/state";
import { hasProcesses } from "../../lib/engine/containerState";
import { suffixOf } from "../../lib/settings/nodeName";
import { imagesOf, WEB_SERVICE, type Version } from "../../lib/settings/version";
import { listEarlierVersions, listVersions, releasedImagesOf } from "../../lib/state/versions";
import { toShortId, type LabContainer } from "../../lib/status/containers";
import type { SiteInventory } from "../site/inventory";

/** A change of a service's image. */
export interface Change {
  /** Undefined for an application without a compose file. */
  service?: string;
  /** Short id. */
  from: string;
  to: string;
}

export interface Choice {
  version: Version;
  changes: Change[];
}

type Running = Pick<LabContainer, "image" | "state">;

const listImagesOf = (containers: Running[]) =>
  containers.filter(({ state }) => hasProcesses(state)).flatMap(({ image }) => image ?? []);

/** The short ids of the images that the nodes of a service run. */
function listNodeImages(service: string, site?: SiteInventory): string[] {
  const nodes = (site?.containers ?? []).filter(
    ({ isSpare, name, origin, role }) =>
      role === "backend" && (origin === "pulumi" || isSpare) && suffixOf(name).slice(1) === service,
  );
  return listImagesOf(nodes);
}

/** The same for a service that runs in nodes or as a worker. */
function listRunningImages(service: string, site?: SiteInventory): string[] {
  const workers = (site?.services ?? []).filter(({ name }) => name === service);
  return [...listNodeImages(service, site), ...listImagesOf(workers)];
}

/** The earlier version that a node already runs, unless the last deployment has built that image again. */
function findUnfinishedRollback({ deployed, release }: HostingState, site?: SiteInventory) {
  const released = releasedImagesOf(release);
  const isRolledBack = ([service, image]: [string, string]) =>
    image !== released[service] &&
    toShortId(image) !== toShortId(deployed[service]) &&
    listNodeImages(service, site).includes(toShortId(image)!);
  return listEarlierVersions(release).find((version) =>
    Object.entries(imagesOf(version)).some(isRolledBack),
  );
}

/**
 * The released versions that differ from what runs, in rollback order. The engine says what runs, because the state
 * also has the images of a rejected version. The target of an unfinished rollback comes first.
 */
export function listChoices(state: HostingState, site?: SiteInventory): Choice[] {
  const versions = listVersions(state.release);
  const [current] = versions;
  const unfinished = findUnfinishedRollback(state, site);
  const choices: Choice[] = [];
  for (const recorded of versions) {
    // A service that was added after this version keeps its image.
    const services = current.services && { ...current.services, ...recorded.services };
    const version = { ...recorded, services };
    if (recorded === unfinished) {
      choices.unshift({ version, changes: listChanges(recorded, state) });
    } else {
      choices.push({ version, changes: listChanges(recorded, state, site) });
    }
  }
  return choices.filter(({ changes }) => changes.length > 0);
}

/**
 * The services that would get another image with this version.
 *
 * @param site what runs; by default, the last release
 */
function listChanges(
  version: Version,
  { release, services }: HostingState,
  site?: SiteInventory,
): Change[] {
  const released = releasedImagesOf(release);
  const changes: Change[] = [];
  for (const [name, to] of Object.entries(imagesOf(version))) {
    const running = listRunningImages(name, site);
    const images = running.length > 0 ? running : [toShortId(released[name])];
    const from = images.find((id) => id !== toShortId(to));
    if (from) changes.push({ service: name === WEB_SERVICE ? services?.web : name, from, to });
  }
  return changes;
}

/** The services whose port in this version is not that of the last release; none without a compose file. */
export function listEarlierPorts(
  version: Version,
  { release, services }: HostingState,
): { service: string; port: number }[] {
  if (!release || !services) return [];
  const byService = (web: Omit<Version, "image">) => ({ [services.web]: web, ...web.services });
  const released = byService(release.__settings);
  return Object.entries(byService(version))
    .filter(([service, { port }]) => service in released && released[service].port !== port)
    .map(([service, { port }]) => ({ service, port }));
}

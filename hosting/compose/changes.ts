/** Changes to the compose file that Docker Compose does not apply by itself. */
import { isDeepStrictEqual } from "node:util";
import { omit, type ComposeModel, type NamedPart, type Service } from "./model";
import { listChangedNetworks, listMembers, listNetworksOf } from "./networks";

/** Names of the volumes whose settings have changed. Compose does not recreate them, because that would lose data. */
export const listChangedVolumes = (
  olds: ComposeModel["volumes"] = {},
  news: ComposeModel["volumes"] = {},
): string[] => {
  const settingsOf = ({ driver, driver_opts }: NamedPart) => [driver, driver_opts ?? {}];
  return Object.entries(news)
    .filter(([key, { external, name }]) => !external && olds[key]?.name === name)
    .filter(([key, part]) => !isDeepStrictEqual(settingsOf(olds[key]), settingsOf(part)))
    .map(([, { name }]) => name);
};

/** Warnings about the volumes that stay as they are, although the compose file has dropped or changed them. */
export function listVolumeWarnings(
  olds: ComposeModel["volumes"] = {},
  news: ComposeModel["volumes"] = {},
): string[] {
  const used = Object.values(news).map(({ name }) => name);
  const dropped = Object.values(olds)
    .filter(({ name }) => !used.includes(name))
    .map(({ name }) => `volume ${name} keeps its data; to use it, name it in the compose file`);
  const changed = listChangedVolumes(olds, news).map((name) => {
    const hint =
      "declare a volume with another name, and copy the data there while its services are stopped";
    return `volume ${name} keeps its old settings; to use the new ones, ${hint}`;
  });
  return [...dropped, ...changed];
}

/** How often Compose has replaced each service, by service name. */
export type Restarts = Record<string, number>;

/** The inputs that determine whether Compose replaces the containers of a service. */
export interface Replaceable extends Pick<ComposeModel, "services" | "networks"> {
  /** Ids of the built images, by service. */
  images: Record<string, string>;
  stopped?: string[];
  outdated?: string[];
  stale?: string[];
  /** The result of {@link countRestarts}. */
  __restarts?: Restarts;
}

/** `build` affects a container only through its image, and has other paths in each clone of a project. */
export const hasSameSettings = (a: Service = {}, b: Service = {}): boolean =>
  isDeepStrictEqual(omit(a, "build"), omit(b, "build"));

/** Whether the image, the settings or a network of a service differ. */
export const isServiceChanged = (name: string, last: Replaceable, news: Replaceable): boolean =>
  last.images[name] !== news.images[name] ||
  listMembers(news, listChangedNetworks(last, news)).includes(name) ||
  !isDeepStrictEqual(listNetworksOf(last, name), listNetworksOf(news, name)) ||
  !hasSameSettings(last.services[name], news.services[name]);

/** The dependencies with `restart: true`. */
const listRestarting = ({ depends_on = {} }: Service = {}) =>
  Object.keys(depends_on).filter((name) => depends_on[name].restart);

/** The dependencies that restart a service in this update, because Compose replaces or starts them. */
export function listRestartCauses(
  service: Service | undefined,
  news: Replaceable,
  last?: Replaceable,
) {
  if (last === undefined) return [];
  const repaired = [...(news.stopped ?? []), ...(news.outdated ?? []), ...(news.stale ?? [])];
  return listRestarting(service).filter(
    (name) => repaired.includes(name) || isServiceChanged(name, last, news),
  );
}

/**
 * Counts how often Compose has replaced or started each dependency that has `restart: true` in the `depends_on` of a
 * service on nodes. A higher count restarts the nodes. Without a change, the counts stay the same.
 *
 * @param last the inputs of the last update; undefined before the first one
 */
export function countRestarts(
  nodeServices: (Service | undefined)[],
  news: Replaceable,
  last?: Replaceable,
): Restarts {
  const causes = nodeServices.flatMap((service) => listRestartCauses(service, news, last));
  const counts = nodeServices
    .flatMap((service) => listRestarting(service))
    .filter((name) => name in news.services)
    .map((name) => [name, (last?.__restarts?.[name] ?? 0) + Number(causes.includes(name))] as const)
    .filter(([, count]) => count > 0);
  return Object.fromEntries(counts);
}

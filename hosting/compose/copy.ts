/** Isolates a second copy of an application (`appProject`), so that it cannot change the data of the original. */
import {
  mapValues,
  omit,
  type ComposeModel,
  type NamedPart,
  type Service,
  type Volume,
} from "./model";
import { isConfigMount } from "./sharedData";

/** What a host path points to. An example of "other" is a socket, which holds no data. */
type PathKind = "folder" | "file" | "other";

/**
 * Gives a copy its own volumes and networks. Writable host folders become volumes, and files become read-only. Fixed
 * container names and host ports can exist only once, so the copy gets aliases instead, and publishes no ports.
 *
 * @param model read with the copy's project name
 * @param kindOf has to report a missing path as a folder
 */
export function isolateCopy(model: ComposeModel, kindOf: (path: string) => PathKind): ComposeModel {
  const { name } = model;
  const addedVolumes: string[] = [];
  // The copy builds under different image names, so that it does not overwrite the original's images.
  const images = new Map<string, string>();
  for (const [key, { build, image }] of Object.entries(model.services)) {
    if (build && image) images.set(image, `${name}-${key}`);
  }
  const separateVolume = (volume: Volume, service: string): Volume => {
    const { type, source, target, read_only } = volume;
    if (type !== "bind" || read_only) return volume;
    const kind = kindOf(source!);
    if (kind === "other") return volume;
    // The copy needs the original's configuration, but must not change it.
    if (kind === "file" || isConfigMount(volume)) return { ...volume, read_only: true };
    const key = `${service}${target.replace(/\W+/g, "-")}`;
    addedVolumes.push(key);
    return { type: "volume", source: key, target };
  };
  const separateService = (service: Service, key: string): Service => {
    const { container_name: alias, image, networks, volumes } = service;
    const copy = omit(service, "container_name", "ports") as Service;
    if (image) copy.image = images.get(image) ?? image;
    if (networks) {
      copy.networks = mapValues(networks, (settings) => {
        const aliases = [...(settings?.aliases ?? [])];
        if (alias) aliases.push(alias);
        return aliases.length > 0 ? { aliases } : null;
      });
    }
    if (volumes) copy.volumes = volumes.map((volume) => separateVolume(volume, key));
    return copy;
  };
  const rename = (parts: ComposeModel["volumes"] = {}, ...keys: string[]) =>
    mapValues(parts, (part, key) => ({
      ...(omit(part, "external", ...keys) as NamedPart),
      name: `${name}_${key}`,
    }));
  const services = mapValues(model.services, separateService);
  const volumes = { ...model.volumes };
  for (const key of addedVolumes) volumes[key] = { name: `${name}_${key}` };
  return {
    ...model,
    services,
    // Driver options can point a volume at a host folder or a file server that holds the original's data.
    volumes: rename(volumes, "driver", "driver_opts"),
    // Two networks cannot share a subnet.
    networks: rename(model.networks, "ipam"),
  };
}

/** Warns about files that are read-only in the copy, except configuration files, which services rarely write. */
export function listReadOnlyFileWarnings(model: ComposeModel, copy: ComposeModel): string[] {
  return Object.entries(copy.services).flatMap(([name, { volumes = [] }]) =>
    volumes
      .filter(({ read_only }, i) => read_only && !model.services[name].volumes![i].read_only)
      .filter((volume) => !isConfigMount(volume))
      .map(
        ({ source, target }) =>
          `appProject: ${name} can only read ${target} in this copy, because ${source} belongs to the original. ` +
          "To give the copy data of its own, mount the folder of the file in the compose file",
      ),
  );
}

/** A second copy of an application, which changes no data of the first one. */
import {
  mapValues,
  omit,
  type ComposeModel,
  type NamedPart,
  type Service,
  type Volume,
} from "./model";
import { hasSettings } from "./sharedData";

/** What a path of the host is. Something else is for example a socket, which contains no data. */
type Kind = "folder" | "file" | "other";

/**
 * Gives a copy volumes and networks of its own. Folders of the host that the services can write become volumes, and files
 * become read-only. Fixed container names and ports of the host exist only once, so the copy gets aliases and no ports.
 *
 * @param model read with the copy's project name
 * @param kindOf a missing path will be a folder
 */
export function separate(model: ComposeModel, kindOf: (path: string) => Kind): ComposeModel {
  const { name } = model;
  const added: string[] = [];
  // The first copy keeps the images that it has built.
  const images = new Map(
    Object.entries(model.services).flatMap(([key, { build, image }]) =>
      build && image ? [[image, `${name}-${key}`]] : [],
    ),
  );
  const separateVolume = (volume: Volume, service: string): Volume => {
    const { type, source, target, read_only } = volume;
    if (type !== "bind" || read_only) return volume;
    const kind = kindOf(source!);
    if (kind === "other") return volume;
    // A copy needs the settings, but must not change them.
    if (kind === "file" || hasSettings(volume)) return { ...volume, read_only: true };
    const key = `${service}${target.replace(/\W+/g, "-")}`;
    added.push(key);
    return { type: "volume", source: key, target };
  };
  const separateService = (service: Service, key: string): Service => {
    const alias = service.container_name;
    const networks = mapValues(service.networks ?? {}, (settings) => {
      const aliases = [...(settings?.aliases ?? []), ...(alias ? [alias] : [])];
      return aliases.length > 0 ? { aliases } : null;
    });
    return {
      ...(omit(service, "container_name", "ports") as Service),
      ...(service.image && { image: images.get(service.image) ?? service.image }),
      ...(service.networks && { networks }),
      ...(service.volumes && {
        volumes: service.volumes.map((volume) => separateVolume(volume, key)),
      }),
    };
  };
  const rename = (parts: ComposeModel["volumes"] = {}, ...keys: string[]) =>
    mapValues(parts, (part, key) => ({
      ...(omit(part, "external", ...keys) as NamedPart),
      name: `${name}_${key}`,
    }));
  const services = mapValues(model.services, separateService);
  const volumes = { ...model.volumes };
  for (const key of added) volumes[key] = { name: `${name}_${key}` };
  return {
    ...model,
    services,
    // With their options, volumes can be folders of the host or of a file server, which contain the data of the original.
    volumes: rename(volumes, "driver", "driver_opts"),
    // Two networks cannot have one subnet.
    networks: rename(model.networks, "ipam"),
  };
}

/** Says which files the services of a copy cannot change. They seldom change their settings. */
export function mentionFiles(model: ComposeModel, copy: ComposeModel): string[] {
  return Object.entries(copy.services).flatMap(([name, { volumes = [] }]) =>
    volumes
      .filter(({ read_only }, i) => read_only && !model.services[name].volumes![i].read_only)
      .filter((volume) => !hasSettings(volume))
      .map(
        ({ source, target }) =>
          `appProject: ${name} can only read ${target} in this copy, because ${source} belongs to the first one. ` +
          "To give the copy data of its own, mount the folder of the file in the compose file",
      ),
  );
}

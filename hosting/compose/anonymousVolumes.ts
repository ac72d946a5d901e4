/**
 * Anonymous volumes: those of a line such as `- /files`, and of `VOLUME` in an image. Docker Compose finds them through the
 * container that has them, and this program also through volumeRecord.ts.
 */
import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { BASE_IMAGE, hasImage } from "../../lib/engine/image";
import { PROJECT_LABEL } from "../../lib/engine/labels";
import { nodeOf, serviceOf } from "./containers";
import type { ComposeModel, Service, Volume } from "./model";
import { toExternal } from "./nodeModel";
import { runCompose } from "./run";
import { isScratch } from "./sharedData";
import { listContainers } from "./stopped";
import { readVolumes, type ProjectVolumes, type VolumeNames } from "./volumeRecord";

/** Compose's label with the number of a container among those of its service. */
const NUMBER_LABEL = "com.docker.compose.container-number";

/** Name of the volume that a node gets for a path. */
export const nameVolume = (project: string, node: string, path: string) =>
  `${project}_${node}${path.replace(/[^\w.-]+/g, "-")}`;

/** A path as Docker reports it for a container. An image can say `VOLUME /data/`. */
export const toMountPath = (path: string) => posix.resolve("/", path);

/** Names of all volumes that a model declares. */
export const listDeclared = ({ volumes = {} }: Pick<ComposeModel, "volumes">) =>
  Object.values(volumes).map(({ name }) => name);

/** The anonymous volumes of a container that have data. */
export function listUnnamed(
  container: Pick<Docker.ContainerInfo, "Mounts"> | undefined,
  { anonymous }: Pick<ProjectVolumes, "anonymous">,
): VolumeNames {
  const found = (container?.Mounts ?? []).filter(
    ({ Destination, Name = "" }) => anonymous.has(Name) && !isScratch(Destination),
  );
  return Object.fromEntries(found.map(({ Destination, Name }) => [Destination, Name!]));
}

/** The nodes that run services of a project, and their relays. */
export const listNodes = (project: string) =>
  connectDocker().listContainers({
    all: true,
    filters: { label: [`${PROJECT_LABEL}=${project}`] },
  });

/**
 * Names of the volumes that belong to a project: those with its label, and the anonymous ones of its services.
 *
 * @param external names of the volumes that the compose file declares as external
 */
export async function listData(project: string, external: string[] = []): Promise<string[]> {
  const [volumes, own, nodes] = await Promise.all([
    readVolumes(project, external),
    listContainers(project),
    listNodes(project),
  ]);
  // `docker compose run --volume` can mount any volume.
  const containers = [...own.filter((it) => serviceOf(it, project)), ...nodes];
  const unnamed = [
    ...Object.values(volumes.records),
    ...containers.map((container) => listUnnamed(container, volumes)),
  ];
  return [...new Set([...volumes.labelled, ...unnamed.flatMap((it) => Object.values(it))])];
}

/** The first container that Docker Compose has for a service in the user's project. */
export function findOriginal(containers: Docker.ContainerInfo[], project: string, service: string) {
  const numberOf = ({ Labels }: Docker.ContainerInfo) => Number(Labels[NUMBER_LABEL]);
  const own = containers.filter((container) => serviceOf(container, project) === service);
  return own.sort((a, b) => numberOf(a) - numberOf(b)).at(0);
}

/** The container of a service's first node, and the one that Docker Compose has in the user's project. */
export async function findBoth(project: string, service: string, node: string) {
  const [nodes, own] = await Promise.all([listNodes(project), listContainers(project)]);
  return [nodes.find((it) => nodeOf(it, project) === node), findOriginal(own, project, service)];
}

/**
 * Leaves the anonymous volumes of a service to a container of the user's project, where `docker compose up` finds them.
 *
 * @param node name of the service's first node
 * @param serviceImage for that container, if the node is gone
 */
export async function returnVolumes(
  project: string,
  service: string,
  node: string,
  serviceImage = BASE_IMAGE,
): Promise<void> {
  const [[last, own], found] = await Promise.all([
    findBoth(project, service, node),
    readVolumes(project),
  ]);
  const wanted = { ...found.records[node], ...listUnnamed(last, found) };
  const present = listUnnamed(own, found);
  if (isDeepStrictEqual({ ...present, ...wanted }, present)) return;
  // A container that runs can have newer data than the record.
  if (!last && own?.State === "running") return;
  const volumes = Object.entries({ ...present, ...wanted }).map(([target, source]) => {
    return { type: "volume", source, target };
  });
  // A build can have deleted the image. The container never starts, so any image will do.
  const preferred = last?.ImageID ?? serviceImage;
  const image = (await hasImage(connectDocker(), preferred)) ? preferred : BASE_IMAGE;
  const model: ComposeModel = {
    name: project,
    services: { [service]: { image, command: ["true"], network_mode: "none", volumes } },
    volumes: Object.fromEntries(volumes.map(({ source: name }) => [name, toExternal({ name })])),
  };
  await runCompose({ project, folder: "/", model }, "create", "--no-build");
}

/** The paths for which only the image of a service declares a volume; none if the engine does not have the image. */
export async function listImageVolumes(service: Service, image: string): Promise<string[]> {
  const { tmpfs = [], volumes = [], volumes_from } = service;
  if (volumes_from) return [];
  const found = await connectDocker()
    .getImage(image)
    .inspect()
    .catch(() => undefined);
  const paths = [
    ...volumes.map(({ target }) => target),
    ...tmpfs.map((tmpf) => tmpf.split(":", 1)[0]),
  ];
  const taken = paths.map(toMountPath);
  return Object.keys(found?.Config.Volumes ?? {}).filter((it) => !taken.includes(toMountPath(it)));
}

/** The volumes of a service with those that only its image declares. */
export async function completeVolumes(service: Service, image: string): Promise<Volume[]> {
  const added = await listImageVolumes(service, image);
  return [...(service.volumes ?? []), ...added.map((target) => ({ type: "volume", target }))];
}

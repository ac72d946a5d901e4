/**
 * Anonymous volumes come from a line such as `- /files`, or from `VOLUME` in an image. Docker Compose finds them only
 * through the container that mounts them. This program also keeps a record of them; see volumeRecord.ts.
 */
import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { BASE_IMAGE, hasImage } from "../../lib/engine/image";
import { PROJECT_LABEL } from "../../lib/engine/labels";
import { isScratch } from "../../lib/engine/scratchVolumes";
import { listContainers, listReplicas, nodeOf, serviceOf } from "./containers";
import type { ComposeModel, Service, Volume } from "./model";
import { toExternal } from "./nodeModel";
import { runCompose } from "./run";
import { readVolumes, type ProjectVolumes, type VolumeNames } from "./volumeRecord";

/** Compose's label with a container's replica number. */
const NUMBER_LABEL = "com.docker.compose.container-number";

/** Name of the volume that a node gets for a path. */
export const nameVolume = (project: string, node: string, path: string) =>
  `${project}_${node}${path.replace(/[^\w.-]+/g, "-")}`;

/** Normalizes a path as Docker does for mounts. For example, an image can declare `VOLUME /data/`. */
export const toMountPath = (path: string) => posix.resolve("/", path);

/** Names of all volumes that a model declares. */
export const listDeclaredVolumes = ({ volumes = {} }: Pick<ComposeModel, "volumes">) =>
  Object.values(volumes).map(({ name }) => name);

/** The anonymous volumes of a container, except those for caches and temporary files. */
export function listAnonymousVolumes(
  container: Pick<Docker.ContainerInfo, "Mounts"> | undefined,
  { anonymous }: Pick<ProjectVolumes, "anonymous">,
): VolumeNames {
  const mounts = (container?.Mounts ?? []).filter(
    ({ Destination, Name = "" }) => anonymous.has(Name) && !isScratch(Destination),
  );
  return Object.fromEntries(mounts.map(({ Destination, Name }) => [Destination, Name!]));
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
export async function listProjectVolumes(
  project: string,
  external: string[] = [],
): Promise<string[]> {
  const [volumes, projectContainers, nodes] = await Promise.all([
    readVolumes(project, external),
    listContainers(project),
    listNodes(project),
  ]);
  // The containers of `docker compose run` are skipped, because `--volume` can mount any volume.
  const services = projectContainers.filter((container) => serviceOf(container, project));
  const anonymous = [
    ...Object.values(volumes.records),
    ...[...services, ...nodes].map((container) => listAnonymousVolumes(container, volumes)),
  ];
  return [...new Set([...volumes.labelled, ...anonymous.flatMap((names) => Object.values(names))])];
}

/** The original container of a service: its first replica in the user's Compose project. */
export function findOriginal(containers: Docker.ContainerInfo[], project: string, service: string) {
  const numberOf = ({ Labels }: Docker.ContainerInfo) => Number(Labels[NUMBER_LABEL]);
  const replicas = listReplicas(containers, project, service);
  return replicas.sort((a, b) => numberOf(a) - numberOf(b)).at(0);
}

/**
 * Hands the anonymous volumes of a service to a container of the user's project, where `docker compose up` finds them.
 *
 * @param node name of the service's first node
 * @param serviceImage image for that container, if the node is gone
 */
export async function returnVolumes(
  project: string,
  service: string,
  node: string,
  serviceImage = BASE_IMAGE,
): Promise<void> {
  const [nodes, containers, projectVolumes] = await Promise.all([
    listNodes(project),
    listContainers(project),
    readVolumes(project),
  ]);
  const firstNode = nodes.find((container) => nodeOf(container, project) === node);
  const original = findOriginal(containers, project, service);
  const wanted = {
    ...projectVolumes.records[node],
    ...listAnonymousVolumes(firstNode, projectVolumes),
  };
  const current = listAnonymousVolumes(original, projectVolumes);
  if (isDeepStrictEqual({ ...current, ...wanted }, current)) return;
  // A running container may have newer data than the recorded volumes.
  if (!firstNode && original?.State === "running") return;
  const volumes = Object.entries({ ...current, ...wanted }).map(([target, source]) => {
    return { type: "volume", source, target };
  });
  // A build may have deleted the image. The container never starts, so any image will do.
  const preferred = firstNode?.ImageID ?? serviceImage;
  const image = (await hasImage(connectDocker(), preferred)) ? preferred : BASE_IMAGE;
  const model: ComposeModel = {
    name: project,
    services: { [service]: { image, command: ["true"], network_mode: "none", volumes } },
    volumes: Object.fromEntries(volumes.map(({ source: name }) => [name, toExternal({ name })])),
  };
  await runCompose({ project, folder: "/", model }, "create", "--no-build");
}

/** The `VOLUME`s of an image at which the service mounts nothing; empty if the engine does not have the image. */
export async function listImageVolumes(service: Service, image: string): Promise<string[]> {
  const { tmpfs = [], volumes = [], volumes_from } = service;
  if (volumes_from) return [];
  const details = await connectDocker().getImage(image).inspect().catch(ignoreNotFound);
  const paths = [
    ...volumes.map(({ target }) => target),
    ...tmpfs.map((mount) => mount.split(":", 1)[0]),
  ];
  const mounted = paths.map(toMountPath);
  return Object.keys(details?.Config.Volumes ?? {}).filter(
    (path) => !mounted.includes(toMountPath(path)),
  );
}

/** The volumes of a service, including those that only its image declares. */
export async function completeVolumes(service: Service, image: string): Promise<Volume[]> {
  const added = await listImageVolumes(service, image);
  return [...(service.volumes ?? []), ...added.map((target) => ({ type: "volume", target }))];
}

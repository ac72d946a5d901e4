/**
 * Volumes without a name in the compose file: those of a line such as `- /files`, and of `VOLUME` in an image. Docker Compose
 * finds them through the container that has them.
 */
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker } from "../engine/connect";
import { BASE_IMAGE, hasImage } from "../engine/image";
import { PROJECT_LABEL } from "../engine/labels";
import { nodeOf, serviceOf } from "./containers";
import type { ComposeModel, Service, Volume } from "./model";
import { COMPOSE_LABEL, toExternal } from "./nodeModel";
import { runCompose } from "./run";
import { isScratch } from "./sharedData";
import { listContainers } from "./stopped";

/** Name of the volume that a node gets for a path. */
export const nameVolume = (project: string, node: string, path: string) =>
  `${project}_${node}${path.replace(/[^\w.-]+/g, "-")}`;

/** The volumes without a name that have data. Such a volume has a random number, or that of a node and the path. */
export function listUnnamed({ Mounts = [] }: Partial<Docker.ContainerInfo> = {}): Record<
  string,
  string
> {
  const found = Mounts.filter(({ Destination: path, Name = "" }) => {
    const end = new RegExp(`^[0-9a-f]{64}$|\\d${nameVolume("", "", path).slice(1)}$`);
    return end.test(Name) && !isScratch(path);
  });
  return Object.fromEntries(found.map(({ Destination, Name }) => [Destination, Name!]));
}

/** The nodes that run services of a project, and their relays. */
export const listNodes = (project: string) =>
  connectDocker().listContainers({
    all: true,
    filters: { label: [`${PROJECT_LABEL}=${project}`] },
  });

/** Names of the volumes with data of a project. Only its containers know some, so ask before they are removed. */
export async function listData(project: string): Promise<string[]> {
  const filters = { label: [`${COMPOSE_LABEL}=${project}`] };
  const { Volumes } = await connectDocker().listVolumes({ filters });
  const containers = [...(await listContainers(project)), ...(await listNodes(project))];
  const unnamed = containers.flatMap((it) => Object.values(listUnnamed(it)));
  return [...new Set([...Volumes.map(({ Name }) => Name), ...unnamed])];
}

/** The container of a service's first node, and the one that Docker Compose has in the user's project. */
export async function findBoth(project: string, service: string, node: string) {
  const [nodes, own] = await Promise.all([listNodes(project), listContainers(project)]);
  return [
    nodes.find((it) => nodeOf(it, project) === node),
    own.findLast((it) => serviceOf(it, project) === service),
  ];
}

/** Leaves the volumes of a service's first node to a container of the user's project, where `docker compose up` finds them. */
export async function returnVolumes(project: string, service: string, node: string): Promise<void> {
  const [last, own] = await findBoth(project, service, node);
  const [mounted, present] = [last, own].map(listUnnamed);
  const isThere = isDeepStrictEqual({ ...present, ...mounted }, present);
  if (!last || isThere) return;
  const volumes = Object.entries(mounted).map(([target, source]) => {
    return { type: "volume", source, target };
  });
  // A build can have deleted the node's image. The container never starts, so any image will do.
  const image = (await hasImage(connectDocker(), last.ImageID)) ? last.ImageID : BASE_IMAGE;
  const model: ComposeModel = {
    name: project,
    services: { [service]: { image, network_mode: "none", volumes } },
    volumes: Object.fromEntries(volumes.map(({ source: name }) => [name, toExternal({ name })])),
  };
  await runCompose({ project, folder: "/", model }, "create", "--no-build");
}

/** The volumes of a service with those that its image has by itself, if the engine has the image. */
export async function completeVolumes(service: Service, image: string): Promise<Volume[]> {
  const { tmpfs = [], volumes = [], volumes_from } = service;
  const found = await connectDocker()
    .getImage(image)
    .inspect()
    .catch(() => undefined);
  const taken = [...volumes.map(({ target }) => target), ...tmpfs.map((it) => it.split(":", 1)[0])];
  const ofImage = volumes_from ? [] : Object.keys(found?.Config.Volumes ?? {});
  const added = ofImage.filter((target) => !taken.includes(target));
  return [...volumes, ...added.map((target) => ({ type: "volume", target }))];
}

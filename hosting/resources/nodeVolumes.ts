/** Names and records the anonymous volumes of a node, so that the node's next container finds the data again. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { prefixOf } from "../../lib/engine/containerName";
import { ignoreRefusal } from "../../lib/engine/errors";
import { hasFilesAt } from "../../lib/engine/imageFiles";
import {
  keepsVolumes,
  LAB_LABEL,
  PROJECT_LABEL,
  toLabelMap,
  type Label,
} from "../../lib/engine/labels";
import { isGeneratedName } from "../../lib/engine/mounts";
import { isPackagesFolder, isScratch } from "../../lib/engine/scratchVolumes";
import {
  completeVolumes,
  listAnonymousVolumes,
  nameVolume,
  toMountPath,
} from "../compose/anonymousVolumes";
import { nodeOf } from "../compose/containers";
import { findNodeVolumes, parseWebNode } from "../compose/webNodeVolumes";
import type { NamedPart, Volume } from "../compose/model";
import { COMPOSE_LABEL, toExternal, type ComposeNodeModel } from "../compose/nodeModel";
import {
  imageProjectOf,
  readVolumes,
  writeRecord,
  writeRecords,
  type VolumeNames,
} from "../compose/volumeRecord";

/** `name` is the container's name, and `__service` is the node's name in the site. */
type Node = ComposeNodeModel & { labels: Label[]; __service: string };

/** Turns the name of a node or of its container into that of the service's first node. */
const toFirstNodeName = (name: string) => name.replace(/\d+$/, "1");

/**
 * Creates the volumes that a node lacks.
 *
 * @returns all mounts of the node, and the volumes that its model has to declare for them
 */
export async function nameVolumes(node: Node) {
  const labels = toLabelMap(node.labels);
  const project = labels[PROJECT_LABEL] ?? imageProjectOf(prefixOf(node.name, node.__service));
  const mounts = await completeVolumes(node.service, node.service.image!);
  const isAnonymous = ({ source, type }: Volume) => type === "volume" && !source;
  // Without a compose file, a cache comes and goes with its container, so that it never hides that of a new image.
  const outlivesNode = (path: string) => PROJECT_LABEL in labels || !isScratch(path);
  const anonymous = mounts
    .filter(isAnonymous)
    .map(({ target }) => target)
    .filter(outlivesNode);
  const paths = anonymous.filter((path) => !isPackagesFolder(path));
  const names = paths.length > 0 ? await chooseNames(node, project, paths) : {};
  for (const path of keepsVolumes(labels) ? anonymous.filter(isPackagesFolder) : []) {
    const name = await choosePackagesVolume(node, project, path);
    if (name) names[path] = name;
  }
  const declared: Record<string, NamedPart> = {};
  for (const name of Object.values(names)) {
    declared[name] = toExternal({ name });
    await connectDocker().createVolume({ Name: name, Labels: { [COMPOSE_LABEL]: project } });
  }
  const withData = Object.entries(names)
    .map(([path, name]) => [toMountPath(path), name] as const)
    .filter(([path]) => !isScratch(path));
  if (withData.length > 0 && ownsRecord(node.__service, labels)) {
    const volumes = { ...node.__volumes, ...Object.fromEntries(withData) };
    await writeRecord(project, node.__service, volumes);
  }
  const volumes = mounts.map((mount) => {
    const { target, type } = mount;
    return isAnonymous(mount) && target in names ? { type, source: names[target], target } : mount;
  });
  return { volumes, declared };
}

const listSiteContainers = ({ labels }: Node) =>
  connectDocker().listContainers({
    all: true,
    filters: { label: [`${LAB_LABEL}=${toLabelMap(labels)[LAB_LABEL]}`] },
  });

async function chooseNames(node: Node, project: string, paths: string[]): Promise<VolumeNames> {
  const { __volumes: known = {}, labels, name } = node;
  if (!keepsVolumes(toLabelMap(labels))) {
    // A spare node shares only the volumes that the nodes mount now, because the update order was chosen for those.
    const mounts = (await listSiteContainers(node)).flatMap(({ Mounts }) => Mounts);
    const entries = paths.map((path) => [path, known[toMountPath(path)]] as const);
    const isMounted = (volume?: string) => volume && mounts.some(({ Name }) => Name === volume);
    return Object.fromEntries(entries.filter(([, volume]) => isMounted(volume)));
  }
  const { anonymous } = await readVolumes(project);
  const first = toFirstNodeName(name);
  const chooseName = (path: string) => {
    const ownVolume = nameVolume(project, name, path);
    // In older sites, each node has its own volume, and keeps it.
    if (isScratch(path) || (name !== first && anonymous.has(ownVolume))) return ownVolume;
    return known[toMountPath(path)] ?? nameVolume(project, first, path);
  };
  return Object.fromEntries(paths.map((path) => [path, chooseName(path)]));
}

/**
 * A container whose image has no packages installs them itself, which takes long without the volume of its predecessor.
 *
 * @returns undefined for a new volume, which Docker fills from the image
 */
async function choosePackagesVolume(node: Node, project: string, path: string) {
  // In doubt, a new volume is slow, but an old one would hide the packages of the release.
  const mayHavePackages = async (image: string) =>
    (await hasFilesAt(image, toMountPath(path)).catch(ignoreRefusal)) ?? true;
  if (await mayHavePackages(node.service.image!)) return undefined;

  const ownVolume = nameVolume(project, node.name, path);
  // With stop-first, the predecessor is parked. Its volume has a generated name if 0.6.0 has started it.
  const predecessor = (await listSiteContainers(node)).find(
    (container) => nodeOf(container, project) === node.__service,
  );
  const mount = predecessor?.Mounts.find(({ Destination }) => Destination === toMountPath(path));
  if (!mount?.Name || !(mount.Name === ownVolume || isGeneratedName(mount.Name))) return ownVolume;
  return (await mayHavePackages(predecessor!.ImageID)) ? undefined : mount.Name;
}

/**
 * Whether this node's volumes are the ones in the record of its service.
 *
 * @param name of the node in the site
 */
const ownsRecord = (name: string, labels: Record<string, string>) =>
  keepsVolumes(labels) && name === toFirstNodeName(name);

/** Completes the records before the containers of a site are removed, because older nodes have no record. */
export async function recordNodes(containers: Docker.ContainerInfo[]): Promise<void> {
  const withoutFile = containers.filter(({ Labels }) => !(PROJECT_LABEL in Labels));
  for (const project of new Set(withoutFile.flatMap((node) => parseWebNode(node)?.project ?? []))) {
    const found = findNodeVolumes(project, withoutFile, await readVolumes(project));
    await writeRecords(project, found);
  }
  for (const container of containers) {
    const project = container.Labels[PROJECT_LABEL];
    const name = project && nodeOf(container, project);
    if (!name || !ownsRecord(name, container.Labels)) continue;
    const volumes = await readVolumes(project);
    await writeRecord(project, name, {
      ...listAnonymousVolumes(container, volumes),
      ...volumes.records[name],
    });
  }
}

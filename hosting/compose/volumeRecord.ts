/**
 * Records which anonymous volumes a service has. Docker tracks this only through a container, a volume cannot be
 * labelled after its creation, and `pulumi destroy` empties the state. So a record is an empty volume of the project
 * whose labels list the anonymous volumes.
 */
import { isDeepStrictEqual } from "node:util";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { RECORD_LABEL, VOLUMES_LABEL } from "../../lib/engine/labels";
import { isAnonymousVolume, type VolumeSummary } from "../../lib/engine/mounts";
import { COMPOSE_LABEL } from "./nodeModel";

/** Names of volumes, by their paths in a container. */
export type VolumeNames = Record<string, string>;

/** The records of a project, keyed by the first node of each service; see {@link firstNodeOf}. */
export type VolumeRecords = Record<string, VolumeNames>;

/** Names of all volumes in these records. */
export const listRecorded = (records: VolumeRecords): string[] =>
  Object.values(records).flatMap((names) => Object.values(names));

/** The volumes of a project that exist on the engine. */
export interface ProjectVolumes {
  /** Names of the volumes with the project's label, including the records. */
  labelled: string[];
  /** Names of the volumes that count as anonymous if a container of the project mounts them. */
  anonymous: Set<string>;
  /** The records, without volumes that no longer exist. */
  records: VolumeRecords;
}

/** Name of a service's first node. The service's record has this name even while Docker Compose runs the service. */
export const firstNodeOf = (service: string, web: string) =>
  service === web ? "s1" : `${service}.1`;

const IMAGE_PROJECT = "lab-webapp";

/**
 * An application without a compose file counts as a project with one service. Project names cannot contain dots. No
 * prefix has three underscores in a row, so two sites never share a project.
 */
export const imageProjectOf = (namePrefix: string) =>
  namePrefix.replaceAll(".", "___") + IMAGE_PROJECT;

export const nameRecord = (project: string, node: string) => `${project}_${node}.volume-record`;

/** @param excluded names of volumes that the compose file declares; they are ignored whatever their labels are */
export function classifyVolumes(
  allVolumes: VolumeSummary[],
  project: string,
  excluded: string[] = [],
): ProjectVolumes {
  const volumes = allVolumes.filter(({ Name }) => !excluded.includes(Name));
  const labelled = volumes.filter(({ Labels }) => Labels?.[COMPOSE_LABEL] === project);
  const isAnonymous = (volume: VolumeSummary) => {
    const owner = volume.Labels?.[COMPOSE_LABEL];
    // An application that gets a compose file brings its volumes along.
    return isAnonymousVolume(volume, owner?.endsWith(IMAGE_PROJECT) ? owner : project);
  };
  const anonymous = new Set(volumes.filter(isAnonymous).map(({ Name }) => Name));
  const records: VolumeRecords = {};
  for (const { Labels } of labelled) {
    const node = Labels![RECORD_LABEL];
    if (node === undefined) continue;
    const entries = Object.entries(JSON.parse(Labels![VOLUMES_LABEL]) as VolumeNames);
    records[node] = Object.fromEntries(entries.filter(([, name]) => anonymous.has(name)));
  }
  return { labelled: labelled.map(({ Name }) => Name), anonymous, records };
}

/** @param excluded see {@link classifyVolumes} */
export async function readVolumes(project: string, excluded?: string[]): Promise<ProjectVolumes> {
  const { Volumes } = await connectDocker().listVolumes();
  return classifyVolumes(Volumes ?? [], project, excluded);
}

/** Replaces the record of a service, unless it is up to date. */
export async function writeRecord(
  project: string,
  node: string,
  volumes: VolumeNames,
): Promise<void> {
  const { records } = await readVolumes(project);
  if (isDeepStrictEqual(records[node] ?? {}, volumes)) return;
  const docker = connectDocker();
  const name = nameRecord(project, node);
  // The labels of a volume cannot change.
  if (node in records) await docker.getVolume(name).remove().catch(ignoreNotFound);
  if (Object.keys(volumes).length === 0) return;
  const labels = {
    [COMPOSE_LABEL]: project,
    [RECORD_LABEL]: node,
    [VOLUMES_LABEL]: JSON.stringify(volumes),
  };
  await docker.createVolume({ Name: name, Labels: labels });
}

export async function writeRecords(project: string, records: VolumeRecords): Promise<void> {
  for (const [node, volumes] of Object.entries(records)) await writeRecord(project, node, volumes);
}

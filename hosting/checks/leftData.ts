/** Keeps the switch from Docker Compose from leaving data behind, and later updates from deleting it. */
import type Docker from "dockerode";
import { nameOf } from "../../lib/engine/containerName";
import { ignoreRefusal } from "../../lib/engine/errors";
import { formatList } from "../../lib/text/formatList";
import { quoteForShell } from "../../lib/text/quoteForShell";
import { toMountPath } from "../compose/anonymousVolumes";
import { listReplicas, serviceOf } from "../compose/containers";
import type { ComposeModel } from "../compose/model";
import { listRecorded, type ProjectVolumes, type VolumeRecords } from "../compose/volumeRecord";
import { findLayerData, listLeftVolumes } from "../migration/leftData";
import { isWithin } from "./mountedFiles";

export interface ProjectData {
  model: ComposeModel;
  /** All containers of the project. */
  containers: Docker.ContainerInfo[];
  volumes: Pick<ProjectVolumes, "anonymous">;
  /** The anonymous volumes that the site continues to use. */
  chosen: VolumeRecords;
}

const MANUAL = 'see "Data outside of volumes" in docs/switching.md';

/** @param originals the ones that serve. A user who has stopped one has decided that its data is disposable. */
export async function checkLeftData(
  originals: Docker.ContainerInfo[],
  project: ProjectData,
): Promise<string[]> {
  const problems: string[] = [];
  for (const container of originals) {
    const name = nameOf(container);
    const service = serviceOf(container, project.model.name)!;
    const mounts = project.model.services[service]?.volumes ?? [];
    const isMounted = (path: string) =>
      mounts.some(({ source, target }) => source && isWithin(path, toMountPath(target)));
    const toDiscard = `if it is disposable, first run: docker stop ${name}`;

    const inLayer = (await findLayerData(container)).filter(({ path }) => !isMounted(path));
    if (inLayer.length > 0) {
      const isAlone = listReplicas(originals, project.model.name, service).length === 1;
      // SQLite's second file would not be mounted, and only the user can merge the data of several replicas.
      const hasRecipe = isAlone && !inLayer.some(({ hasWriteAheadLog }) => hasWriteAheadLog);
      const paths = inLayer.map(({ path }) => path);
      const toKeep = hasRecipe
        ? explainMounting(paths, name, service)
        : `copy it into a folder, and mount that (${MANUAL})`;
      problems.push(
        `app: ${name} has data outside of its volumes, which the nodes would not have: ${formatList(paths)}; ` +
          `to keep it, ${toKeep}; ${toDiscard}`,
      );
    }
    for (const [path, volume] of Object.entries(listReplicaVolumes(container, project))) {
      if (isMounted(path)) continue;
      problems.push(
        `app: each container of ${service} has its own volume at ${path}, and the nodes would not have that of ${name}, ${volume}; ` +
          `to keep the data, mount one named volume at ${path}, and copy the data there (${MANUAL}); ${toDiscard}`,
      );
    }
  }
  return problems;
}

/**
 * The container stops before the copy, which would otherwise lack what is written until the switch. The command deletes
 * and overwrites nothing: the container can have further data, and the project files with the same names.
 */
function explainMounting(paths: string[], container: string, service: string): string {
  const folder = `${service}-data`;
  const copyOf = (path: string) => `${folder}/${path.slice(1).replaceAll("/", "-")}`;
  const lines = paths.map((path) => `"- ./${copyOf(path)}:${path}"`);
  const copies = paths.map(
    (path) => `docker cp ${quoteForShell(`${container}:${path}`)} ${quoteForShell(copyOf(path))}`,
  );
  const command = [`mkdir ${folder}`, `docker stop ${container}`, ...copies].join(" && ");
  return (
    `add ${formatList(lines)} to the volumes of ${service}, and run this beside the compose file, ` +
    `which stops the site until you repeat the switch: ${command}`
  );
}

/** The nodes take over the anonymous volumes of one replica only. */
function listReplicaVolumes(container: Docker.ContainerInfo, project: ProjectData) {
  const { chosen, containers, model, volumes } = project;
  const replicas = listReplicas(containers, model.name, serviceOf(container, model.name)!);
  return replicas.length > 1 ? listLeftVolumes(container, volumes, listRecorded(chosen)) : {};
}

/**
 * `docker compose restart` would start an original container with its old code, on the data of the nodes. So a release
 * removes these containers, unless one of a service has data that the nodes lack.
 *
 * @param originals those of the services that nodes ran before this update, and of a replaced proxy
 */
export async function planOriginalRemoval(originals: Docker.ContainerInfo[], project: ProjectData) {
  const { name: projectName } = project.model;
  const removable: string[] = [];
  const warnings: string[] = [];
  for (const service of new Set(originals.map((original) => serviceOf(original, projectName)!))) {
    const replicas = listReplicas(originals, projectName, service);
    const places: string[] = [];
    for (const replica of replicas) {
      // A mount at the same path does not show that the user has copied the data.
      const found = await findLayerData(replica).catch(ignoreRefusal);
      // A damaged container, whose files the engine cannot list, must not block the release.
      const inLayer = found?.map(({ path }) => path) ?? ["/"];
      const paths = [...inLayer, ...Object.keys(listReplicaVolumes(replica, project))];
      places.push(...paths.map((path) => `${nameOf(replica)}:${path}`));
    }
    const names = replicas.map(nameOf);
    if (places.length === 0) {
      removable.push(...names);
      continue;
    }
    warnings.push(
      `app: ${formatList(places)} can have data that the nodes lack, so ${formatList(names)} stays, although \`docker compose restart\` ` +
        `would start its old code; save what you need with docker cp, and then run: docker rm ${names.join(" ")}`,
    );
  }
  return { removable, warnings };
}

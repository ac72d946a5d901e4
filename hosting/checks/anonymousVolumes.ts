/** Decides with which anonymous volumes each service of a compose file continues. */
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import type { DeclaredLab } from "../../lib/checks/host";
import type { HostingHost } from "../state";
import { nodeOf } from "../compose/containers";
import { findOriginal, listUnnamed, nameVolume } from "../compose/anonymousVolumes";
import {
  firstNodeOf,
  nameRecord,
  type ProjectVolumes,
  type VolumeNames,
  type VolumeRecords,
} from "../compose/volumeRecord";
import { nameOf } from "../../lib/engine/containerName";

/** What the engine has of a project. */
export interface FoundProject {
  /** The containers of the user's project. */
  containers: Docker.ContainerInfo[];
  nodes: Docker.ContainerInfo[];
  volumes: ProjectVolumes;
}

interface VolumePlan {
  /** The volumes of all services. */
  chosen: VolumeRecords;
  /** The records that the update has to write; undefined if there are none. */
  unrecorded?: VolumeRecords;
  problems: string[];
  warnings: string[];
}

export function planVolumes(
  lab: DeclaredLab,
  { recorded }: Pick<HostingHost, "recorded">,
  found: FoundProject,
): VolumePlan {
  const { model, service: web } = lab.topology.app.compose!;
  const deployed = recorded.services?.project === model.name ? recorded.services : undefined;
  const plan: VolumePlan = { chosen: {}, problems: [], warnings: [] };
  for (const service of Object.keys(model.services)) {
    // `appService` can have been another one.
    const before = firstNodeOf(service, deployed?.web ?? web);
    const hadNodes = service === deployed?.web || (deployed?.others ?? []).includes(service);
    const { conflicts, volumes } = chooseVolumes(lab, found, { service, node: before, hadNodes });
    const node = firstNodeOf(service, web);
    plan.chosen[node] = volumes;
    if (!isDeepStrictEqual(found.volumes.records[node] ?? {}, volumes)) {
      plan.unrecorded = { ...plan.unrecorded, [node]: volumes };
    }
    for (const { container, path, recordedName } of conflicts) {
      const fact = `app: ${container} has another volume at ${path} than ${service} had in the site`;
      if (deployed) {
        plan.warnings.push(
          `${fact}, and keeps it; the earlier data stays in volume ${recordedName}`,
        );
      } else {
        plan.problems.push(
          `${fact}; to continue with the site's data in volume ${recordedName}, run: docker rm --force ${container}; ` +
            `to continue with the container's data, run: docker volume rm ${nameRecord(model.name, before)}`,
        );
      }
    }
  }
  return plan;
}

/** A path at which Docker Compose has given a service a new volume, because it does not read the record. */
interface Conflict {
  container: string;
  path: string;
  recordedName: string;
}

/** What ran the service last has its data: a node, or a container of Docker Compose. The record stands in for a removed one. */
function chooseVolumes(
  { config, topology }: DeclaredLab,
  { containers, nodes, volumes }: FoundProject,
  { service, node, hadNodes }: { service: string; node: string; hadNodes: boolean },
): { volumes: VolumeNames; conflicts: Conflict[] } {
  const project = topology.app.compose!.model.name;
  const containerName = config.namePrefix + node;
  const record = volumes.records[node] ?? {};
  // The nodes of the first version with compose files do not have Compose's labels.
  const isFirstNode = (it: Docker.ContainerInfo) =>
    nodeOf(it, project) === node || nameOf(it) === containerName;
  const first = nodes.find(isFirstNode);
  if (first) return { volumes: { ...record, ...listUnnamed(first, volumes) }, conflicts: [] };

  const original = findOriginal(containers, project, service);
  const mounted = listUnnamed(original, volumes);
  if (hadNodes) {
    // The nodes of earlier versions have no record, and some began with new volumes.
    const newest = Object.entries(mounted).map(([path, name]) => {
      const own = nameVolume(project, containerName, path);
      return [path, volumes.anonymous.has(own) ? own : name] as const;
    });
    return { volumes: { ...Object.fromEntries(newest), ...record }, conflicts: [] };
  }
  const conflicts = Object.entries(record)
    .filter(([path, name]) => path in mounted && mounted[path] !== name)
    .map(([path, recordedName]) => ({ container: nameOf(original!), path, recordedName }));
  return { volumes: { ...record, ...mounted }, conflicts };
}

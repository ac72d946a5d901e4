/** Decides which anonymous volumes each service of a compose file continues to use. */
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import type { DeclaredLab } from "../../lib/checks/host";
import type { HostingHost } from "../state";
import { nodeOf } from "../compose/containers";
import { findOriginal, listAnonymousVolumes, nameVolume } from "../compose/anonymousVolumes";
import {
  firstNodeOf,
  nameRecord,
  type ProjectVolumes,
  type VolumeNames,
  type VolumeRecords,
} from "../compose/volumeRecord";
import { nameOf } from "../../lib/engine/containerName";

/** The containers and volumes of a project that exist on the engine. */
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
  project: FoundProject,
): VolumePlan {
  const { model, service: web } = lab.topology.app.compose!;
  const deployed = recorded.services?.project === model.name ? recorded.services : undefined;
  const plan: VolumePlan = { chosen: {}, problems: [], warnings: [] };
  for (const service of Object.keys(model.services)) {
    // `appService` may have changed since the last update.
    const previousNode = firstNodeOf(service, deployed?.web ?? web);
    const hadNodes = service === deployed?.web || (deployed?.others ?? []).includes(service);
    const { conflicts, volumes } = chooseVolumes(lab, project, {
      service,
      node: previousNode,
      hadNodes,
    });
    const node = firstNodeOf(service, web);
    plan.chosen[node] = volumes;
    if (!isDeepStrictEqual(project.volumes.records[node] ?? {}, volumes)) {
      plan.unrecorded = { ...plan.unrecorded, [node]: volumes };
    }
    for (const { container, path, recordedName } of conflicts) {
      const conflict = `app: ${container} has another volume at ${path} than ${service} had in the site`;
      if (deployed) {
        plan.warnings.push(
          `${conflict}, and keeps it; the earlier data stays in volume ${recordedName}`,
        );
      } else {
        plan.problems.push(
          `${conflict}; to stop that container and continue with the site's data in volume ${recordedName}, run: docker rm --force ${container}; ` +
            `to continue with the container's data, run: docker volume rm ${nameRecord(model.name, previousNode)}`,
        );
      }
    }
  }
  return plan;
}

/** A path at which Docker Compose, which does not read the volume record, has given a service a new volume. */
interface Conflict {
  container: string;
  path: string;
  recordedName: string;
}

/**
 * Takes the volumes from whatever ran the service last: a node, or a container of Docker Compose. If that container
 * has been removed, the volume record is used instead.
 */
function chooseVolumes(
  { config, topology }: DeclaredLab,
  { containers, nodes, volumes }: FoundProject,
  { service, node, hadNodes }: { service: string; node: string; hadNodes: boolean },
): { volumes: VolumeNames; conflicts: Conflict[] } {
  const project = topology.app.compose!.model.name;
  const containerName = config.namePrefix + node;
  const record = volumes.records[node] ?? {};
  // The oldest nodes have no Compose labels, so the container name is compared too.
  const isFirstNode = (container: Docker.ContainerInfo) =>
    nodeOf(container, project) === node || nameOf(container) === containerName;
  const firstNode = nodes.find(isFirstNode);
  if (firstNode)
    return { volumes: { ...record, ...listAnonymousVolumes(firstNode, volumes) }, conflicts: [] };

  const original = findOriginal(containers, project, service);
  const mounted = listAnonymousVolumes(original, volumes);
  if (hadNodes) {
    // Older nodes have no record, and some of them were started with new volumes instead of the original ones.
    const newest = Object.entries(mounted).map(([path, name]) => {
      const nodeVolume = nameVolume(project, containerName, path);
      return [path, volumes.anonymous.has(nodeVolume) ? nodeVolume : name] as const;
    });
    return { volumes: { ...Object.fromEntries(newest), ...record }, conflicts: [] };
  }
  const conflicts = Object.entries(record)
    .filter(([path, name]) => path in mounted && mounted[path] !== name)
    .map(([path, recordedName]) => ({ container: nameOf(original!), path, recordedName }));
  return { volumes: { ...record, ...mounted }, conflicts };
}

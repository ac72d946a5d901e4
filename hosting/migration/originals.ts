/** Finds the original containers, which the user's Docker Compose has created. */
import { connectDocker } from "../../lib/engine/connect";
import { hasProcesses } from "../../lib/engine/containerState";
import { RECORD_LABEL } from "../../lib/engine/labels";
import { COMPOSE_SERVICE_LABEL, ONE_OFF_LABEL } from "../compose/containers";
import { COMPOSE_LABEL } from "../compose/nodeModel";
import { parseInvocation, type Invocation } from "./invocation";

export interface Original {
  id: string;
  service: string;
  image: string;
  isRunning: boolean;
  invocation: Invocation;
}

/**
 * Lists the original containers of all projects, newest first. `clean` leaves stopped containers that have anonymous
 * volumes. These do not count, because a site has taken them over, and may have deployed other settings since.
 *
 * @param folder of the application
 * @returns also the names of all projects that have a container
 */
export async function listOriginals(folder: string) {
  const docker = connectDocker();
  const [containers, { Volumes: records }] = await Promise.all([
    docker.listContainers({ all: true, filters: { label: [`${ONE_OFF_LABEL}=False`] } }),
    docker.listVolumes({ filters: { label: [RECORD_LABEL] } }),
  ]);
  const siteObjects = [
    ...containers.filter(({ Labels }) => !parseInvocation(Labels, folder)),
    ...(records ?? []).map((record) => {
      const { CreatedAt } = record as unknown as { CreatedAt: string };
      return { Labels: record.Labels, Created: Date.parse(CreatedAt) / 1000 };
    }),
  ];
  const originals: Original[] = [];
  for (const { Created, Id: id, Image: image, Labels, State } of containers) {
    const invocation = parseInvocation(Labels, folder);
    if (!invocation) continue;
    const isRunning = hasProcesses(State);
    const wasTakenOver = siteObjects.some(
      (object) => object.Labels[COMPOSE_LABEL] === invocation.project && object.Created >= Created,
    );
    if (wasTakenOver && !isRunning) continue;
    originals.push({ id, service: Labels[COMPOSE_SERVICE_LABEL], image, isRunning, invocation });
  }
  return { originals, projects: containers.map(({ Labels }) => Labels[COMPOSE_LABEL]) };
}

/** Finds the original containers, which the user's Docker Compose has created. */
import { connectDocker } from "../../lib/engine/connect";
import { hasProcesses } from "../../lib/engine/containerState";
import { RECORD_LABEL } from "../../lib/engine/labels";
import { closedVolumeOf, NETWORK_NAME } from "../../lib/plan/topology";
import { COMPOSE_SERVICE_LABEL, ONE_OFF_LABEL } from "../compose/containers";
import type { ComposeModel } from "../compose/model";
import { COMPOSE_LABEL } from "../compose/nodeModel";
import { readWithOptions, type ComposeFile } from "../compose/read";
import { listOptions, parseInvocation, type Invocation } from "./invocation";

export interface FirstDeployment {
  file: ComposeFile;
  /** Includes a proxy that the balancer replaces. */
  model: ComposeModel;
  /** The web service, or in `init` the candidates for it. */
  webServices: string[];
  /** Undefined in `init`, which has not written them yet. */
  settings?: { app: string; appProject: string; namePrefix: string; nodeCount: number };
}

export interface Original {
  id: string;
  service: string;
  image: string;
  isRunning: boolean;
  invocation: Invocation;
  /** The project as these options give it today; see {@link readStartedModels}. Undefined if Compose cannot read it. */
  started?: ComposeModel;
}

/**
 * Lists the original containers of all projects: the running ones first, and each kind from the newest to the oldest.
 * A stopped container does not count if a site has taken its project over since, and may have deployed other settings.
 * `clean` leaves such containers if they have anonymous volumes.
 *
 * @param folder of the application
 * @param site whose volume shows, even after a lost state, that it has deployed the project
 */
export async function listOriginals(
  folder: string,
  site?: { namePrefix: string; project: string },
) {
  const docker = connectDocker();
  const [containers, { Volumes }] = await Promise.all([
    docker.listContainers({ all: true, filters: { label: [`${ONE_OFF_LABEL}=False`] } }),
    docker.listVolumes(),
  ]);
  const deployments = containers
    .filter(({ Labels }) => !parseInvocation(Labels, folder))
    .map(({ Created, Labels }) => ({ project: Labels[COMPOSE_LABEL], at: Created }));
  for (const { Labels, Name, ...volume } of Volumes ?? []) {
    const at = Date.parse((volume as { CreatedAt?: string }).CreatedAt!) / 1000;
    if (Labels?.[RECORD_LABEL]) deployments.push({ project: Labels[COMPOSE_LABEL], at });
    if (site && Name === closedVolumeOf(site.namePrefix + NETWORK_NAME)) {
      deployments.push({ project: site.project, at });
    }
  }
  const originals: Original[] = [];
  for (const { Created, Id: id, Image: image, Labels, State } of containers) {
    const invocation = parseInvocation(Labels, folder);
    if (!invocation) continue;
    const isRunning = hasProcesses(State);
    const wasTakenOver = deployments.some(
      ({ at, project }) => project === invocation.project && at >= Created,
    );
    if (wasTakenOver && !isRunning) continue;
    originals.push({ id, service: Labels[COMPOSE_SERVICE_LABEL], image, isRunning, invocation });
  }
  originals.sort((a, b) => Number(b.isRunning) - Number(a.isRunning));
  return { originals, deployedProjects: deployments.map(({ project }) => project) };
}

/** Compose keeps a container that has not changed, so the containers of one project can have different options. */
export function readStartedModels(originals: Original[], folder: string): Original[] {
  const models = new Map<string, ComposeModel | undefined>();
  return originals.map((original) => {
    const options = listOptions(original.invocation, folder);
    const key = options.join("\0");
    const hasFiles = original.invocation.files.length > 0;
    if (hasFiles && !models.has(key)) models.set(key, readWithOptions(options, folder));
    return { ...original, started: models.get(key) };
  });
}

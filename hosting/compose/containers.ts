/** Recognizes the containers of a Compose project by Compose's labels. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { PREVIOUS } from "../../lib/engine/labels";
import { COMPOSE_LABEL, nodesProjectOf } from "./nodeModel";

export const COMPOSE_SERVICE_LABEL = "com.docker.compose.service";
export const ONE_OFF_LABEL = "com.docker.compose.oneoff";
const HOOK_LABEL = "com.docker.compose.hook";

/**
 * Engine filter for the containers of a project, or of one of its services.
 *
 * Excludes the one-off containers of `docker compose run`, which the user starts for a single command.
 */
export const buildProjectFilter = (project: string, service?: string) => ({
  label: [
    `${COMPOSE_LABEL}=${project}`,
    `${ONE_OFF_LABEL}=False`,
    ...(service === undefined ? [] : [`${COMPOSE_SERVICE_LABEL}=${service}`]),
  ],
});

/** Engine filter for the containers in which Compose runs the `pre_start` hooks of a service. */
export const buildHookFilter = (project: string, service: string) => ({
  label: [`${COMPOSE_LABEL}=${project}`, `${COMPOSE_SERVICE_LABEL}=${service}`, HOOK_LABEL],
});

/** The service that a container belongs to; undefined for containers that {@link buildProjectFilter} does not match. */
export const serviceOf = (
  { Labels }: Pick<Docker.ContainerInfo, "Labels">,
  project: string,
): string | undefined =>
  Labels[COMPOSE_LABEL] === project && Labels[ONE_OFF_LABEL] !== "True"
    ? Labels[COMPOSE_SERVICE_LABEL]
    : undefined;

/** The containers of one service. */
export const listReplicas = <T extends Pick<Docker.ContainerInfo, "Labels">>(
  containers: T[],
  project: string,
  service: string,
): T[] => containers.filter((container) => serviceOf(container, project) === service);

/** The second project for nodes; see {@link chooseProject}. */
const alternateOf = (nodesProject: string) => `${nodesProject}-alternate`;

/**
 * Name of the node or relay that runs in a container.
 *
 * @param project the user's project
 */
export const nodeOf = (container: Pick<Docker.ContainerInfo, "Labels">, project: string) =>
  serviceOf(container, nodesProjectOf(project)) ??
  serviceOf(container, alternateOf(nodesProjectOf(project)));

/**
 * Chooses the project in which Compose starts a node. Compose starts or replaces all containers of a service, so a node
 * that succeeds a parked container must be in a different project than that container. A container that still has the
 * node's name can only be replaced within its own project.
 *
 * @param name of the node's container
 */
export function chooseProject(
  nodesProject: string,
  name: string,
  containers: Pick<Docker.ContainerInfo, "Id" | "Names" | "Labels">[],
): string {
  const findProject = (wanted: string) =>
    containers.find((container) => nameOf(container) === wanted)?.Labels[COMPOSE_LABEL];
  const alternate = alternateOf(nodesProject);
  const isAlternate =
    findProject(name) === alternate || findProject(name + PREVIOUS) === nodesProject;
  return isAlternate ? alternate : nodesProject;
}

/** The containers of a Compose project, including stopped ones and those of `docker compose run`. */
export const listContainers = (project: string) =>
  connectDocker().listContainers({
    all: true,
    filters: { label: [`${COMPOSE_LABEL}=${project}`] },
  });

/** What the steps of one update share about the services of a project. */
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import type { Context } from "../../lib/provider/resourceType";
import { deferOutcome } from "../../resources/outcome";
import { serviceOf } from "../compose/containers";
import { nodesProjectOf } from "../compose/nodeModel";
import { listContainers } from "../compose/stopped";
import type { ProjectChange } from "../release/project";
import { mayDelayNodes, type Replica } from "../release/verdict";

/** By project: its containers before this update, and the change of its compose file, which a rollback lacks. */
const beginnings = new Map<string, { before: Replica[]; change?: ProjectChange }>();

/**
 * Each step calls this before it changes a service, so that `ComposeOutcome` gives the verdict for the whole site.
 *
 * @returns the project's containers before the first step
 */
export async function beginServiceStep(
  project: string,
  context: Context,
  change?: ProjectChange,
): Promise<Replica[]> {
  if (!beginnings.has(project)) {
    beginnings.set(project, { before: await inspectReplicas(project), change });
    deferOutcome(context);
  }
  return findReplicasBefore(project)!;
}

/** @returns undefined if no step has worked on the services */
export const findReplicasBefore = (project: string) => beginnings.get(project)?.before;

/** Whether new nodes may have to wait for a service of this update; see {@link mayDelayNodes}. */
export async function isServicePending(nodesProject: string): Promise<boolean> {
  const project = [...beginnings.keys()].find((name) => nodesProjectOf(name) === nodesProject);
  if (!project) return false;
  const { before, change } = beginnings.get(project)!;
  const replicas = await inspectReplicas(project);
  return replicas.some((replica) => mayDelayNodes(replica, before, change));
}

export async function inspectReplicas(project: string): Promise<Replica[]> {
  const inspect = async (container: Docker.ContainerInfo) => {
    const service = serviceOf(container, project);
    if (!service) return [];
    const info = await connectDocker().getContainer(container.Id).inspect().catch(ignoreNotFound);
    return info ? [{ ...info, service }] : [];
  };
  return (await Promise.all((await listContainers(project)).map(inspect))).flat();
}

/** Inspects the containers of a project's services. */
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { listContainers, serviceOf } from "./containers";

export interface Replica extends Docker.ContainerInspectInfo {
  service: string;
  /** Whether the container has exited with code 0, as a job does. */
  isCompleted: boolean;
}

export async function inspectReplicas(project: string, containers?: Docker.ContainerInfo[]) {
  const inspect = async (container: Docker.ContainerInfo): Promise<Replica[]> => {
    const service = serviceOf(container, project);
    if (!service) return [];
    const info = await connectDocker().getContainer(container.Id).inspect().catch(ignoreNotFound);
    const isCompleted = info?.State.Status === "exited" && info.State.ExitCode === 0;
    return info ? [{ ...info, service, isCompleted }] : [];
  };
  return (await Promise.all((containers ?? (await listContainers(project))).map(inspect))).flat();
}

export const selectReplicas = (replicas: Replica[], name: string): Replica[] =>
  replicas.filter(({ service }) => service === name);

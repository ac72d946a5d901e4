/**
 * A job such as a migration continues after Ctrl-C. Half a migration is worse than a late one, so nothing stops it, and
 * Compose must not get the chance to replace it.
 */
import type Docker from "dockerode";
import { nameOf } from "../../lib/engine/containerName";
import { listContainers, serviceOf } from "../compose/containers";
import type { ComposeModel } from "../compose/model";
import { isAwaited } from "./roles";

export interface RunningJob {
  service: string;
  container: string;
}

/** @param models the versions of the project in which a service can be a job that others wait for */
export function selectRunningJobs(
  containers: Docker.ContainerInfo[],
  ...models: ComposeModel[]
): RunningJob[] {
  const jobs = models.flatMap((model) =>
    Object.keys(model.services).filter((name) => isAwaited(model, name)),
  );
  return containers.flatMap((container) => {
    const service = serviceOf(container, models[0].name);
    const isRunning = service && jobs.includes(service) && container.State === "running";
    return isRunning ? [{ service, container: nameOf(container) }] : [];
  });
}

export const listRunningJobs = async (...models: ComposeModel[]): Promise<RunningJob[]> =>
  selectRunningJobs(await listContainers(models[0].name), ...models);

export const formatJobCommands = ({ container }: RunningJob): string =>
  `To follow it: docker logs -f ${container}\n` +
  `Only if it hangs, and may end halfway: docker stop ${container}`;

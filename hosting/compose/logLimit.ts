import { isDeepStrictEqual } from "node:util";
import { connectDocker } from "../../lib/engine/connect";
import { LOGGING } from "../../lib/engine/containerPlan";
import { ofProject, serviceOf } from "./containers";
import { mapValues, type ComposeModel, type Service } from "./model";

type Services = ComposeModel["services"];

/**
 * Limits the log files of services without settings of their own. Docker's usual log driver would let them fill the disk.
 *
 * @param last the services of the last update. A container without the limit that has not changed since keeps its log,
 *   because Compose would replace it otherwise.
 */
export async function limitLogs(
  services: Services,
  project: string,
  last: Services,
): Promise<Services> {
  const limited = await limitLog();
  const docker = connectDocker();
  const containers = await docker.listContainers({ all: true, filters: ofProject(project) });
  const kept = new Set<string | undefined>();
  for (const container of containers) {
    const name = serviceOf(container, project);
    const { HostConfig } = await docker.getContainer(container.Id).inspect();
    const options = HostConfig.LogConfig?.Config as Partial<typeof LOGGING.options> | undefined;
    if (options?.["max-size"] !== LOGGING.options["max-size"]) kept.add(name);
  }
  return mapValues(services, (service, name) =>
    kept.has(name) && isDeepStrictEqual(service, last[name] ?? service)
      ? service
      : limited(service),
  );
}

/** @returns adds the limit to a new container, if the engine's log driver writes files without one */
export async function limitLog(): Promise<(service: Service) => Service> {
  const { LoggingDriver } = (await connectDocker().info()) as { LoggingDriver?: string };
  const logging = LoggingDriver === "json-file" ? { logging: LOGGING } : {};
  return (service) => ({ ...logging, ...service });
}

import { connectDocker } from "../../lib/engine/connect";
import { LOGGING } from "../../lib/engine/containerPlan";
import { hasSameSettings } from "./changes";
import { buildProjectFilter, serviceOf } from "./containers";
import { mapValues, type ComposeModel, type Service } from "./model";

type Services = ComposeModel["services"];

/**
 * Limits the log size of services without a `logging` key. With Docker's default log driver, logs could fill the disk.
 *
 * @param last the services of the last update. An unchanged service whose container has no limit stays without one,
 *   because adding the limit would make Compose recreate the container.
 */
export async function limitLogs(
  services: Services,
  project: string,
  last: Services,
): Promise<Services> {
  const addLimit = await createLogLimiter();
  const docker = connectDocker();
  const containers = await docker.listContainers({
    all: true,
    filters: buildProjectFilter(project),
  });
  const unlimited = new Set<string | undefined>();
  for (const container of containers) {
    const name = serviceOf(container, project);
    const { HostConfig } = await docker.getContainer(container.Id).inspect();
    const options = HostConfig.LogConfig?.Config as Partial<typeof LOGGING.options> | undefined;
    if (options?.["max-size"] !== LOGGING.options["max-size"]) unlimited.add(name);
  }
  return mapValues(services, (service, name) =>
    unlimited.has(name) && hasSameSettings(service, last[name] ?? service)
      ? service
      : addLimit(service),
  );
}

/** @returns a function that adds the log limit to a service, if the engine's log driver is the unlimited `json-file` */
export async function createLogLimiter(): Promise<(service: Service) => Service> {
  const { LoggingDriver } = (await connectDocker().info()) as { LoggingDriver?: string };
  const logging = LoggingDriver === "json-file" ? { logging: LOGGING } : {};
  return (service) => ({ ...logging, ...service });
}

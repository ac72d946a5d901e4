/** Decides which services of a compose file should run, but do not. The update and `npx scaling-lab status` use it. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { serviceOf } from "./containers";
import type { ComposeModel, Service } from "./model";
import { COMPOSE_LABEL } from "./nodeModel";

type Services = ComposeModel["services"];

/** The services that the last update has started, as Pulumi's state has them. */
export interface RecordedServices {
  project: string;
  /** Folder of the compose file. */
  folder: string;
  services: Services;
  /** Name of the web service, which the nodes run. */
  web: string;
  /** Names of the other services that nodes run. */
  others?: string[];
  /** Those that had ended without an error when the update ended. Earlier versions did not record it. */
  ended?: string[];
}

type Listed = Pick<Docker.ContainerInfo, "Labels" | "State" | "Status">;

const hasEnded = ({ Status }: Listed) => Status.startsWith("Exited (0)");

/** The services that exit when they have done their work, such as a migration. */
export function listJobs({ services, ended = [] }: RecordedServices): string[] {
  const awaited = Object.values(services).flatMap(({ depends_on }) =>
    Object.entries(depends_on ?? {})
      .filter(([, { condition }]) => condition === "service_completed_successfully")
      .map(([name]) => name),
  );
  return [...new Set([...awaited, ...ended])];
}

/**
 * A service that ran when the last update ended should run. Its exit code does not matter, because databases end with 0
 * when the machine shuts down. A service for whose completion another one waits has done its work when it ends.
 * A service with a `provider` has no container.
 */
export function listStopped(recorded: RecordedServices, containers: Listed[]): string[] {
  const { project, services, web, others = [] } = recorded;
  const jobs = new Set(listJobs(recorded));
  const isStopped = (container: Listed, isJob: boolean) =>
    !["running", "paused"].includes(container.State) && !(isJob && hasEnded(container));
  return Object.keys(services)
    .filter((name) => name !== web && !others.includes(name))
    .filter((name) => services[name].provider === undefined)
    .filter((name) => {
      const own = containers.filter((container) => serviceOf(container, project) === name);
      // `docker container prune` also removes the containers of jobs.
      if (own.length === 0) return !jobs.has(name) && countCopies(services[name]) !== 0;
      return own.some((container) => isStopped(container, jobs.has(name)));
    });
}

/** How many containers of a service the file wants; undefined if it does not say it. */
export const countCopies = ({ scale, deploy }: Service): number | undefined =>
  (scale as number | undefined) ?? deploy?.replicas;

/** The containers of a Compose project, also those that do not run, and those of `docker compose run`. */
export const listContainers = (project: string) =>
  connectDocker().listContainers({
    all: true,
    filters: { label: [`${COMPOSE_LABEL}=${project}`] },
  });

/** The services that have ended without an error. */
export async function findEnded(project: string): Promise<string[]> {
  const containers = await listContainers(project);
  return containers.filter(hasEnded).flatMap((it) => serviceOf(it, project) ?? []);
}

/** @param resources of Pulumi's state */
export function readRecordedServices(
  resources: { type: string; outputs?: object }[],
): RecordedServices | undefined {
  const ofType = <T>(type: string) =>
    resources.filter((it) => it.type === type).map(({ outputs }) => outputs as T);
  const parts = ofType<RecordedPart>("lab:index:ComposeServices");
  if (parts.length === 0) return undefined;
  return {
    project: parts[0].__project,
    folder: parts[0].__folder,
    web: parts[0].__web,
    others: parts[0].__others,
    services: Object.assign({}, ...parts.map(({ services }) => services)) as Services,
    ended: ofType<{ ended?: string[] } | undefined>("lab:index:Compose")[0]?.ended,
  };
}

/** See hosting/components/services.ts. */
interface RecordedPart {
  services: Services;
  __project: string;
  __folder: string;
  __web: string;
  __others?: string[];
}

/** Finds the services of a compose file that should be running but are not, for updates and for `status`. */
import type Docker from "dockerode";
import type { Recorded } from "../../lib/state/lookup";
import { assignRoles, listByRole } from "../release/roles";
import { listStored } from "../stored";
import { listReplicas } from "./containers";
import { countReplicas, type ComposeModel } from "./model";

type Services = ComposeModel["services"];

/** The services that the last update started, as recorded in Pulumi's state. */
export interface RecordedServices {
  project: string;
  /** Folder of the compose file. */
  folder: string;
  services: Services;
  /** Name of the web service, which the nodes run. */
  web: string;
  /** Names of the other services that nodes run. */
  others?: string[];
  /** The services that had exited with code 0 by the end of the update. Older states do not have this field. */
  ended?: string[];
}

type ContainerSummary = Pick<Docker.ContainerInfo, "Labels" | "State" | "Status">;

const hasCompleted = ({ Status }: ContainerSummary) => Status.startsWith("Exited (0)");

/** A worker can exit on purpose, such as after a number of tasks, and leave its restart to Docker. */
const isRecycling = ({ Status }: ContainerSummary) => Status.startsWith("Restarting (0)");

/** The recorded services whose role is to exit, such as a migration. */
export function listJobs({ ended, project: name, services }: RecordedServices): string[] {
  const roles = assignRoles({ model: { name, services }, nodeServices: [] }, { ended });
  return listByRole(roles, ({ shouldRun }) => !shouldRun);
}

/**
 * Lists the services that were running at the end of the last update and no longer are. The exit code does not matter,
 * because databases exit with 0 when the machine shuts down. A job that has exited with 0 does not count as stopped,
 * and neither does a service with a `provider`, which has no container.
 */
export function listStopped(recorded: RecordedServices, containers: ContainerSummary[]): string[] {
  const { project, services, web, others = [] } = recorded;
  const jobs = new Set(listJobs(recorded));
  const isStopped = (container: ContainerSummary, isJob: boolean) =>
    !["running", "paused"].includes(container.State) &&
    !isRecycling(container) &&
    !(isJob && hasCompleted(container));
  return Object.keys(services)
    .filter((name) => name !== web && !others.includes(name))
    .filter((name) => services[name].provider === undefined)
    .filter((name) => {
      const replicas = listReplicas(containers, project, name);
      // `docker container prune` also removes the containers of jobs.
      if (replicas.length === 0) return !jobs.has(name) && countReplicas(services[name]) !== 0;
      return replicas.some((container) => isStopped(container, jobs.has(name)));
    });
}

export function readRecordedServices(state: Recorded): RecordedServices | undefined {
  const parts = listStored(state, "ComposeServices");
  if (parts.length === 0) return undefined;
  return {
    project: parts[0].__project,
    folder: parts[0].__folder,
    web: parts[0].__web,
    others: parts[0].__others,
    services: Object.assign({}, ...parts.map(({ services }) => services)) as Services,
    ended: listStored(state, "Compose")[0]?.ended,
  };
}

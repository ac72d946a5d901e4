/** What an update has done to the services, and which of their faults it is responsible for. Pure functions. */
import type Docker from "dockerode";
import { compareNames } from "../../lib/text/compareNames";
import { formatList } from "../../lib/text/formatList";
import { isUnhealthy } from "../compose/crashes";
import { mapValues, omit, type ComposeModel } from "../compose/model";
import type { ProjectChange } from "./project";
import { alwaysRestarts, findWorkers } from "./workers";

/** A container of a service. */
export type Replica = Docker.ContainerInspectInfo & { service: string };

export type Severity = "error" | "warning";

export interface ServiceTraits {
  isWorker: boolean;
  /** Whether the last release has recorded the service as running. */
  wasRecorded: boolean;
  /** Whether the compose file has a `healthcheck` for the service. */
  hasHealthcheck: boolean;
}

/** For each service that Compose runs. */
export function findTraits({ next, previous }: ProjectChange): Record<string, ServiceTraits> {
  const workers = findWorkers(next);
  const services: ComposeModel["services"] = omit(next.model.services, ...next.nodeServices);
  return mapValues(services, (service, name) => ({
    isWorker: name in workers,
    wasRecorded: name in (previous?.images ?? {}),
    hasHealthcheck: service.healthcheck !== undefined,
  }));
}

/** What the faults of a container mean for the update. A fault without a severity is none of its business. */
export type Severities = Partial<Record<"crash" | "unhealthy", Severity>>;

/**
 * @param before the project's containers before the update
 * @param accepted ids of the containers after the last successful update
 */
export function chooseSeverities(
  replica: Replica,
  { hasHealthcheck, isWorker, wasRecorded }: ServiceTraits,
  before: Replica[],
  accepted: string[],
): Severities {
  const predecessors = before.filter(({ service }) => service === replica.service);
  if (!replica.State.Running) {
    // The owner may have stopped the container.
    if (!wasStarted(replica, before)) return {};
    // Any other service can be a job that nothing waits for, and that is expected to fail after its first run.
    const isLongRunning = predecessors.some(
      (old) => old.State.Running || (wasRecorded && !hasSucceeded(old)),
    );
    return { crash: isLongRunning || replica.RestartCount > 0 ? "error" : "warning" };
  }
  const isReplaced = !accepted.includes(replica.Id);
  const crash = isReplaced || isWorker ? "error" : "warning";
  // A worker inherits the image's check of the web server, which it can never pass.
  if (isWorker && !hasHealthcheck) return { crash };
  const wasUnhealthy = predecessors.some((old) => accepted.includes(old.Id) && isUnhealthy(old));
  return { crash, unhealthy: isReplaced && !wasUnhealthy ? "error" : "warning" };
}

export const hasSucceeded = ({ State }: Replica): boolean =>
  State.Status === "exited" && State.ExitCode === 0;

/** Whether the update has created a container, or started it. */
function wasStarted({ Id, RestartCount, State }: Replica, before: Replica[]): boolean {
  const old = before.find((replica) => replica.Id === Id);
  if (!old) return true;
  const isRestartedByDocker = old.State.Running && RestartCount > 0;
  return old.State.StartedAt !== State.StartedAt && !isRestartedByDocker;
}

/**
 * Whether new nodes may crash only because of this container: it is a job that still runs, or a service with another
 * image than the application's, such as a database, that this update has started.
 */
export function mayDelayNodes(
  replica: Replica,
  before: Replica[],
  change?: ProjectChange,
): boolean {
  const { service, State } = replica;
  if (!State.Running) return false;
  const traits = change && findTraits(change)[service];
  if (!traits?.isWorker) return wasStarted(replica, before);
  if (alwaysRestarts(change!.next.model.services[service])) return false;
  return !traits.wasRecorded || before.some((old) => old.service === service && hasSucceeded(old));
}

/** Clauses, such as `ran the job migrate` and `replaced the workers beat and celery`. */
export function listServiceChanges(before: Replica[], now: Replica[], workers: string[]): string[] {
  const changes = new Map<string, Set<string>>();
  const add = (action: string, service: string) =>
    changes.set(action, (changes.get(action) ?? new Set<string>()).add(service));

  for (const replica of now.filter((candidate) => wasStarted(candidate, before))) {
    const { Id, service } = replica;
    const noun = workers.includes(service) ? "worker" : "service";
    if (hasSucceeded(replica)) add("ran the job", service);
    else if (before.some((old) => old.Id === Id)) add(`started the ${noun}`, service);
    else if (before.some((old) => old.service === service)) add(`replaced the ${noun}`, service);
    else add(`added the ${noun}`, service);
  }
  for (const { service } of before) {
    if (!now.some((replica) => replica.service === service)) add("removed the service", service);
  }
  const clauses = [...changes].map(([action, names]) => {
    return `${action}${names.size > 1 ? "s" : ""} ${formatList([...names].sort(compareNames))}`;
  });
  return clauses.sort();
}

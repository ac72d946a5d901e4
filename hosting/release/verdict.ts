/** What an update has done to the services, and which of their faults it is responsible for. Pure functions. */
import { compareNames } from "../../lib/text/compareNames";
import { formatList } from "../../lib/text/formatList";
import { isHealthy, isUnhealthy } from "../compose/crashes";
import { selectReplicas, type Replica } from "../compose/replicas";
import { isSafeToRun, mayBeJob, type Role } from "./roles";

export type Severity = "error" | "warning";

/** By service: whether it passes its `healthcheck`. A service is absent until its check has a result. */
export type Health = Record<string, boolean>;

export function summarizeHealth(replicas: Replica[]): Health {
  const health: Health = {};
  for (const replica of replicas) {
    if (isHealthy(replica)) health[replica.service] = true;
    else if (isUnhealthy(replica)) health[replica.service] ??= false;
  }
  return health;
}

/** What the faults of a container mean for the update. A fault without a severity is none of its business. */
export type Severities = Partial<Record<"crash" | "unhealthy", Severity>>;

/**
 * @param before the project's containers before the update
 * @param accepted ids of the containers after the last successful update
 * @param wasHealthy whether the service passed its `healthcheck` then
 */
export function chooseSeverities(
  replica: Replica,
  role: Role,
  before: Replica[],
  accepted: string[],
  wasHealthy = false,
): Severities {
  const predecessors = selectReplicas(before, replica.service);
  const isFollower = role.leader !== undefined;
  if (!replica.State.Running) {
    // The owner may have stopped the container.
    if (!wasStarted(replica, before)) return {};
    // Any other service can be a job that nothing waits for, and that is expected to fail after its first run.
    const isLongRunning =
      predecessors.some(({ State }) => State.Running) ||
      (isFollower && isSafeToRun(role, predecessors));
    return { crash: isLongRunning || replica.RestartCount > 0 ? "error" : "warning" };
  }
  const isReplaced = !accepted.includes(replica.Id);
  const crash = isReplaced || isFollower ? "error" : "warning";
  if (role.ignoresHealth) return { crash };
  return { crash, unhealthy: isReplaced && wasHealthy ? "error" : "warning" };
}

/** Whether the update has created a container, or started it. */
function wasStarted({ Id, RestartCount, State }: Replica, before: Replica[]): boolean {
  const old = before.find((replica) => replica.Id === Id);
  if (!old) return true;
  const isRestartedByDocker = old.State.Running && RestartCount > 0;
  return old.State.StartedAt !== State.StartedAt && !isRestartedByDocker;
}

/**
 * Whether new nodes may crash only because of this container: it is a job that still runs, or a service that this
 * update has started and that the nodes may call, such as a database or an API from the same Dockerfile.
 *
 * @param called the services that the compose file says the nodes call
 */
export function mayDelayNodes(
  replica: Replica,
  before: Replica[],
  role?: Role,
  called: string[] = [],
): boolean {
  if (!replica.State.Running) return false;
  if (!role?.leader) return wasStarted(replica, before);
  // An open port does not show that a service is ready. Only its own `healthcheck` does.
  const mayBeStarting = wasStarted(replica, before) && !isHealthy(replica);
  if (called.includes(replica.service) && mayBeStarting) return true;
  return mayBeJob(role, selectReplicas(before, replica.service));
}

/** Clauses, such as `ran the job migrate` and `replaced the workers beat and celery`. */
export function listServiceChanges(before: Replica[], now: Replica[], workers: string[]): string[] {
  const changes = new Map<string, Set<string>>();
  const add = (action: string, service: string) =>
    changes.set(action, (changes.get(action) ?? new Set<string>()).add(service));

  for (const replica of now.filter((candidate) => wasStarted(candidate, before))) {
    const { Id, service } = replica;
    const noun = workers.includes(service) ? "worker" : "service";
    if (replica.isCompleted) add("ran the job", service);
    else if (before.some((old) => old.Id === Id)) add(`started the ${noun}`, service);
    else if (before.some((old) => old.service === service)) add(`replaced the ${noun}`, service);
    else add(`added the ${noun}`, service);
  }
  for (const { service } of before) {
    if (!now.some((replica) => replica.service === service)) add("removed the service", service);
  }
  const clauses = [...changes].map(([action, names]) => {
    const list = formatList([...names].sort(compareNames));
    // Many services are named after their role, and "replaced the worker worker" looks like a typo.
    if (action.endsWith(` the ${list}`)) return action;
    return `${action}${names.size > 1 ? "s" : ""} ${list}`;
  });
  return clauses.sort();
}

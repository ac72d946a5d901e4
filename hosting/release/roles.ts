/** Gives each service of a compose file its role. "Roles" in docs/compose.md explains them to users. Pure functions. */
import {
  listServiceDependencies,
  mapValues,
  type ComposeModel,
  type ComposeProject,
} from "../compose/model";
import type { Replica } from "../compose/replicas";
import { listDependents, listUnreached } from "./requests";
import { findLeader, hasSameImage } from "./sharedCode";

/** What the last successful update has recorded. */
export interface ServiceRecord {
  /** The services with the application's code that were running; see {@link shouldRecord}. */
  running?: string[];
  /** The services that had exited with code 0. */
  ended?: string[];
}

/**
 * A service has the first role whose facts all hold.
 *
 * `shouldRun`: if the service is stopped, `status` reports it and `up` starts it, as Compose would.
 * `rerun`: whether a rollback may start it, which Compose never does. So in doubt, the two answers differ.
 */
// prettier-ignore
const ROLES = [
  { kind: "nodes",           facts: ["hasNodes"],               shouldRun: true,  rerun: "never" },
  { kind: "awaited job",     facts: ["isAwaited"],              shouldRun: false, rerun: "never" },
  { kind: "worker",          facts: ["hasAppCode", "restarts"], shouldRun: true,  rerun: "always" },
  { kind: "service",         facts: ["restarts"],               shouldRun: true,  rerun: "always" },
  { kind: "job",             facts: ["hasEnded"],               shouldRun: false, rerun: "never" },
  { kind: "observed worker", facts: ["hasAppCode", "hasRun"],   shouldRun: true,  rerun: "unless completed" },
  { kind: "worker or job",   facts: ["hasAppCode"],             shouldRun: true,  rerun: "never" },
  { kind: "service",         facts: ["isNeeded"],               shouldRun: true,  rerun: "always" },
  { kind: "service or job",  facts: [],                         shouldRun: true,  rerun: "never" },
] as const;

export interface Role extends Omit<(typeof ROLES)[number], "facts"> {
  /** The service with nodes whose code this one runs, and whose releases it follows. An awaited job has none. */
  leader?: string;
  getsRequests: boolean;
  /** Whether `depends_on` starts this queue worker only after the new nodes, and it may stop until then. */
  stopsForRollout: boolean;
  /** A worker inherits the image's check of the web server, which it can never pass. */
  ignoresHealth: boolean;
}

export type Roles = Record<string, Role>;

/** @param listProxied gives the services to which a proxy may lead; by default all */
export function assignRoles(
  project: ComposeProject,
  { ended = [], running = [] }: ServiceRecord,
  listProxied = ({ services }: ComposeModel) => Object.keys(services),
): Roles {
  const { model, nodeServices } = project;
  const needed = nodeServices.flatMap((name) => listServiceDependencies(model, name));
  const leaders = mapValues(model.services, (_service, name) =>
    isAwaited(model, name) ? undefined : findLeader(project, name),
  );
  const followers = Object.keys(leaders).filter((name) => leaders[name]);
  const proxied = followers.length > 0 ? listProxied(model) : [];
  const unproxied = followers.filter((name) => !proxied.includes(name));
  const unreached = listUnreached(model, unproxied);

  return mapValues(model.services, ({ healthcheck, restart }, name) => {
    const leader = leaders[name];
    const holds = {
      hasNodes: nodeServices.includes(name),
      isAwaited: isAwaited(model, name),
      hasAppCode: leader !== undefined,
      restarts: restart === "always" || restart === "unless-stopped",
      hasEnded: ended.includes(name),
      hasRun: running.includes(name),
      isNeeded: needed.includes(name),
    };
    const { kind, rerun, shouldRun } = ROLES.find(({ facts }) =>
      facts.every((fact) => holds[fact]),
    )!;
    const getsRequests = shouldRun && !unreached.includes(name);
    const stopsForRollout =
      unreached.includes(name) &&
      hasSameImage(model, name, leader!) &&
      listDependents(model, name).length === 0 &&
      listServiceDependencies(model, name).some((other) => nodeServices.includes(other));
    const ignoresHealth = holds.hasAppCode && healthcheck === undefined;
    return { kind, rerun, shouldRun, leader, getsRequests, stopsForRollout, ignoresHealth };
  });
}

export const isAwaited = ({ services }: ComposeModel, name: string): boolean =>
  Object.values(services).some(
    ({ depends_on }) => depends_on?.[name]?.condition === "service_completed_successfully",
  );

export const listByRole = (roles: Roles, isChosen: (role: Role) => boolean): string[] =>
  Object.keys(roles).filter((name) => isChosen(roles[name]));

/** The services that get a release as workers do, including those that may be jobs. */
export const listFollowers = (roles: Roles) =>
  listByRole(roles, ({ leader }) => leader !== undefined);

export const listAwaitedJobs = (roles: Roles) =>
  listByRole(roles, ({ kind }) => kind === "awaited job");

/** A release also records a slow job as running. Only the service's containers show that it has completed since. */
export const mayBeJob = ({ rerun }: Role, replicas: Replica[]): boolean =>
  rerun === "unless completed"
    ? replicas.some(({ isCompleted }) => isCompleted)
    : rerun === "never";

/** Whether a service may start with an earlier image. The container of a completed job can have been pruned. */
export const isSafeToRun = (role: Role, replicas: Replica[]): boolean =>
  role.rerun === "always" || (replicas.length > 0 && !mayBeJob(role, replicas));

/**
 * Whether a release records a follower as running. A rollback starts it then, so a slow or failed job must not count.
 *
 * @param before the service's containers before the update
 */
export function shouldRecord(role: Role, replica: Replica, before: Replica[]): boolean {
  if (role.rerun === "always") return true;
  const isRunning = replica.State.Status === "running";
  const completed = before.filter(({ isCompleted }) => isCompleted);
  // A worker exits with 0 too when the machine shuts down, but the next update starts the same container.
  if (completed.length > 0) return isRunning && completed.some(({ Id }) => Id === replica.Id);
  return isRunning || isSafeToRun(role, [replica]);
}

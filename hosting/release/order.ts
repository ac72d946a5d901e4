/**
 * Assigns each service of a compose file to a step of the update; "The order of an update" in docs/rollouts.md has the
 * steps as a table. The update and its summary both follow these functions.
 *
 * | Step                   | Decided by                | Resource                       |
 * | ---------------------- | ------------------------- | ------------------------------ |
 * | 1. Images              |                           | `ComposeImage`                 |
 * | 2. Services and jobs   | `splitProject`            | `ComposeServices` "services"   |
 * | 3. Workers             | {@link listAfterJobs}     | the same                       |
 * | 4. Nodes               | the rollout's machine.ts  | `RollingStep`, `ComposeNode`   |
 * | 5. Dependents          | `splitProject`            | `ComposeServices` "dependents" |
 * | 6. Removals            | {@link planRemovals}      | `ComposeRelease`               |
 * | 7. Check               | verdict.ts                | `ComposeOutcome`               |
 */
import {
  listServiceDependencies,
  type ComposeModel,
  type ComposeProject,
  type Service,
} from "../compose/model";
import { listSharedMounts, listWritable } from "../compose/sharedData";
import { splitProject } from "../compose/split";
import type { ProjectChange } from "./project";
import { listAwaitedJobs, listByRole, type Role, type Roles } from "./roles";

/**
 * The services that Compose must not touch until the jobs have succeeded. It would remove their old containers first,
 * and leave them down after a failed job. A worker waits even without `depends_on`.
 *
 * @param running a service that does not run has nothing to lose, and a job may need it without saying so
 */
export function listAfterJobs(
  model: Pick<ComposeModel, "services">,
  roles: Roles,
  running: string[],
): string[] {
  const jobs = listAwaitedJobs(roles).filter((name) => name in model.services);
  if (jobs.length === 0) return [];
  const needsAnyOf = (name: string, others: string[]) =>
    listServiceDependencies(model, name).some((needed) => others.includes(needed));
  const neededByJobs = jobs.flatMap((job) => [job, ...listServiceDependencies(model, job)]);
  const others = Object.keys(model.services).filter((name) => !neededByJobs.includes(name));
  const waiting = others.filter(
    (name) => running.includes(name) && (roles[name].leader || needsAnyOf(name, jobs)),
  );
  return others.filter((name) => waiting.includes(name) || needsAnyOf(name, waiting));
}

/** A service that is no longer in the compose file. */
export interface Removal {
  name: string;
  /** Why the service cannot stay until step 6, such as `cache2 needs its port 6379`. */
  conflict?: string;
  /** The services that need something of it. The service goes just before the first of them starts. */
  claimants?: string[];
  /** Set if that is in step 5, because all of them are dependents. Otherwise, it is before the rollout. */
  isLate?: true;
  /** A queue worker that the release adds, and which may be this one with a new name. This one then stops first. */
  successor?: string;
}

/** A renamed scheduler that ran beside its successor would fire each task twice. */
export function findSuccessor(removed: string, previous: Roles, next: Roles) {
  const isQueued = ({ getsRequests, leader }: Role) => leader !== undefined && !getsRequests;
  if (!listByRole(previous, isQueued).includes(removed)) return undefined;
  // A new job usually has another restart policy.
  const isAlike = (name: string) =>
    (next[name].kind === "worker") === (previous[removed].kind === "worker");
  return listByRole(next, isQueued).find((name) => !(name in previous) && isAlike(name));
}

/**
 * @param running the definitions of the services that run, including the removed ones
 * @param sitePorts the host ports of the balancer and the nodes
 */
export function planRemovals(
  names: string[],
  running: ComposeModel,
  { model: next, nodeServices }: ComposeProject,
  sitePorts: number[],
): Removal[] {
  const dependents = splitProject(next, nodeServices).after?.services ?? {};
  return names.map((name) => {
    const held = listClaims(running, name);
    const port = sitePorts.find((number) => held.includes(`port ${number}`));
    if (port) return { name, conflict: `the site needs its port ${port}` };
    const findClaim = (other: string) => {
      // Two services that already share a volume can go on doing so.
      const shared = listClaims(running, other);
      return listClaims(next, other).find(
        (wanted) => held.includes(wanted) && !shared.includes(wanted),
      );
    };
    const claimants = Object.keys(next.services).filter(findClaim);
    if (claimants.length === 0) return { name };
    const early = claimants.find((other) => !(other in dependents));
    const first = early ?? claimants[0];
    const conflict = `${first} needs its ${findClaim(first)}`;
    return early ? { name, conflict, claimants } : { name, conflict, claimants, isLate: true };
  });
}

/**
 * What step 2 takes from the previous version, in this update or in a failed one. A rejected release does not undo it.
 *
 * @param routed the services that have a route in the balancer's haproxy.cfg
 * @returns clauses
 */
export function listOutages(
  { next, previous }: ProjectChange,
  removals: Removal[],
  routed: string[],
): string[] {
  if (!previous) return [];
  const { before } = splitProject(next.model, next.nodeServices);
  const unrouted = routed.filter(
    (name) => name in before.services && !next.nodeServices.includes(name),
  );
  const staying = removals.filter(({ conflict, isLate }) => !conflict || isLate);
  const removed = listByRole(previous.roles, (role) => role.shouldRun && role.getsRequests)
    .filter((name) => !(name in next.model.services) && name !== previous.nodeServices[0])
    .filter((name) => !staying.some((removal) => removal.name === name));
  return [
    ...unrouted.map((name) => `the route of ${name} returns 503`),
    ...removed.map((name) => `the service ${name} is removed`),
  ];
}

/** What a service may need for itself alone, in the words of a message. */
function listClaims(model: ComposeModel, name: string): string[] {
  const service: Service = model.services[name] ?? {};
  const { container_name, network_mode, networks = {}, ports = [], volumes = [] } = service;
  const data = listSharedMounts({ volumes: volumes.filter(({ source }) => source) });
  const claims = listWritable({ volumes: data }, model).map((source) => `data in ${source}`);
  for (const { protocol, published } of ports) {
    if (published) claims.push(`${protocol === "udp" ? "UDP " : ""}port ${published}`);
  }
  for (const endpoint of Object.values(networks)) {
    for (const address of [endpoint?.ipv4_address, endpoint?.ipv6_address]) {
      if (address) claims.push(`address ${address}`);
    }
  }
  if (container_name) claims.push(`container name ${container_name}`);
  if (network_mode === "host") claims.push("ports on the host's network");
  return claims;
}

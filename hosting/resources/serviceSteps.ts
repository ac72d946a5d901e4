/** What the steps of one update share about the services of a project. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { ignoreEngineError } from "../../lib/engine/errors";
import { wasStopped } from "../../lib/engine/exitCode";
import type { Context } from "../../lib/provider/resourceType";
import { deferOutcome } from "../../resources/outcome";
import { isReachable, readListeners } from "../../rollout/resources/health/listeners";
import { nodesProjectOf } from "../compose/nodeModel";
import { inspectReplicas, type Replica } from "../compose/replicas";
import type { Roles } from "../release/roles";
import { mayDelayNodes } from "../release/verdict";

/** A project before the first step of this update. */
export interface Snapshot {
  /** All containers of the engine, because the nodes are in other projects. */
  containers: Docker.ContainerInfo[];
  replicas: Replica[];
  /** The workers among them that have exited with 0 only because they were stopped. */
  stopped: Replica[];
  /** Empty in a rollback. */
  roles: Roles;
  /** The services that the nodes may wait for; empty in a rollback. */
  called: string[];
}

const snapshots = new Map<string, Snapshot>();

/** Each step calls this before it changes a service, so that `ComposeOutcome` gives the verdict for the whole site. */
export async function beginServiceStep(
  project: string,
  context: Context,
  roles: Roles = {},
  needed: string[] = [],
) {
  if (!snapshots.has(project)) {
    const containers = await connectDocker().listContainers({ all: true });
    const replicas = await inspectReplicas(project, containers);
    const stopped: Replica[] = [];
    for (const replica of replicas) {
      if (roles[replica.service]?.kind !== "observed worker" || !replica.isCompleted) continue;
      if (await wasStopped(replica)) stopped.push(replica);
    }
    const followers = needed.filter((name) => roles[name]?.leader);
    const called = await selectServers(followers, replicas, context.signal);
    snapshots.set(project, { called, containers, replicas, roles, stopped });
    deferOutcome(context);
  }
  return snapshots.get(project)!;
}

/** Leaves out the services that run without a port. Web services also depend on queue workers, but never wait for them. */
async function selectServers(names: string[], replicas: Replica[], signal: AbortSignal) {
  const servers: string[] = [];
  for (const name of names) {
    const replica = replicas.find(({ service, State }) => service === name && State.Running);
    const container = replica && connectDocker().getContainer(replica.Id);
    const listeners =
      container && (await readListeners(container, signal).catch(ignoreEngineError));
    if (!listeners || listeners.some(({ port }) => isReachable(listeners, port)))
      servers.push(name);
  }
  return servers;
}

/** @returns undefined if no step has worked on the services */
export const findReplicasBefore = (project: string) => snapshots.get(project)?.replicas;

/** Whether new nodes may have to wait for a service of this update; see {@link mayDelayNodes}. */
export async function isServicePending(nodesProject: string): Promise<boolean> {
  const project = [...snapshots.keys()].find((name) => nodesProjectOf(name) === nodesProject);
  if (!project) return false;
  const { called, replicas: before, roles } = snapshots.get(project)!;
  const replicas = await inspectReplicas(project);
  return replicas.some((replica) => mayDelayNodes(replica, before, roles[replica.service], called));
}

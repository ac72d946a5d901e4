/** What the steps of one update share about the services of a project. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { wasStopped } from "../../lib/engine/exitCode";
import type { Context } from "../../lib/provider/resourceType";
import { deferOutcome } from "../../resources/outcome";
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
  called: string[] = [],
) {
  if (!snapshots.has(project)) {
    const containers = await connectDocker().listContainers({ all: true });
    const replicas = await inspectReplicas(project, containers);
    const stopped: Replica[] = [];
    for (const replica of replicas) {
      if (roles[replica.service]?.kind !== "observed worker" || !replica.isCompleted) continue;
      if (await wasStopped(replica)) stopped.push(replica);
    }
    snapshots.set(project, { called, containers, replicas, roles, stopped });
    deferOutcome(context);
  }
  return snapshots.get(project)!;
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

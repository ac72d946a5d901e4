/** The tasks of a Swarm's services: where each task runs, or why it does not run. */
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker } from "../lib/engine/connect";
import { SERVICE_NAME_LABEL } from "../lib/engine/labels";

/** One attempt of a Swarm to run a container of a service. */
export interface Task {
  id: string;
  /** State that Swarm reports: running, preparing, rejected, failed, … */
  state: string;
  /** Error message of Swarm or the engine; empty if there is none. */
  error: string;
  /** Host name of the task's engine; empty until Swarm has chosen one. */
  engine: string;
  /** Whether the task runs on the connected engine. */
  isHere: boolean;
  /** Id of the task's container; empty until there is one. */
  container: string;
  /** Name of the task's image, with a digest if it comes from a registry. */
  image?: string;
  /** The task's addresses by network name. */
  addresses: Record<string, string>;
  /** Whether the task has the current settings of its service. After a change, old tasks keep the previous ones. */
  isCurrent: boolean;
  /** Whether Swarm wants the task to run. */
  isWanted: boolean;
}

export interface ServiceTasks {
  id: string;
  name: string;
  isGlobal: boolean;
  /** Set if Swarm restores the previous settings, because new tasks failed. The next update of the service clears it. */
  rollback?: "running" | "ended";
  /** Newest first, including some that have exited. Tasks on engines that are down are left out. */
  tasks: Task[];
}

/** The parts of the engine's responses that are read here. */
interface TaskInfo {
  ID: string;
  ServiceID: string;
  NodeID?: string;
  CreatedAt: string;
  DesiredState: string;
  Spec: { ContainerSpec?: { Image?: string } };
  Status: { State: string; Err?: string; ContainerStatus?: { ContainerID?: string } };
  NetworksAttachments?: { Network: { Spec: { Name: string } }; Addresses?: string[] }[];
}
export interface LastUpdate {
  UpdateStatus?: { State?: string };
  PreviousSpec?: object;
}
interface ServiceInfo extends LastUpdate {
  ID: string;
  Spec: { Name: string; Mode?: { Global?: object }; TaskTemplate: { ContainerSpec?: object } };
}
interface NodeInfo {
  ID: string;
  Description?: { Hostname?: string };
  Spec?: { Availability: string };
  Status: { State: string };
}

/** By the state of a service's last update. Swarm never resumes a paused rollback. */
const ROLLBACKS: Record<string, ServiceTasks["rollback"]> = {
  rollback_started: "running",
  rollback_paused: "ended",
  rollback_completed: "ended",
};

/** Whether Swarm is rolling back a service's last update, or has done so. */
export function findRollback({ UpdateStatus, PreviousSpec }: LastUpdate): ServiceTasks["rollback"] {
  const state = UpdateStatus?.State ?? "";
  // Swarm can overwrite "rollback_completed" with "completed". Only a rollback removes the previous settings.
  return state === "completed" && !PreviousSpec ? "ended" : ROLLBACKS[state];
}

/**
 * Reads services by their names or ids, with their tasks. Services that do not exist are left out.
 *
 * @throws Error with Swarm's message, for example if the Swarm has no leader
 */
export async function readServices(names: string[]): Promise<ServiceTasks[]> {
  if (names.length === 0) return [];
  const docker = connectDocker();
  const [services, tasks, nodes, info] = (await Promise.all([
    docker.listServices(),
    docker.listTasks(),
    docker.listNodes(),
    docker.info(),
  ])) as unknown as [ServiceInfo[], TaskInfo[], NodeInfo[], { Swarm: { NodeID: string } }];
  tasks.sort((a, b) => b.CreatedAt.localeCompare(a.CreatedAt));
  const engineOf = ({ NodeID }: TaskInfo) =>
    nodes.find(({ ID }) => ID === NodeID)?.Description?.Hostname ?? "";
  return services
    .filter(({ ID, Spec }) => names.includes(ID) || names.includes(Spec.Name))
    .map(({ ID, Spec, ...update }) => ({
      id: ID,
      name: Spec.Name,
      isGlobal: Spec.Mode?.Global !== undefined,
      rollback: findRollback(update),
      tasks: tasks
        .filter((task) => task.ServiceID === ID && !isEngineDown(task, nodes))
        .map((task) => ({
          id: task.ID,
          state: task.Status.State,
          error: task.Status.Err ?? "",
          engine: engineOf(task),
          isHere: task.NodeID === info.Swarm.NodeID,
          container: task.Status.ContainerStatus?.ContainerID ?? "",
          image: task.Spec.ContainerSpec?.Image,
          addresses: Object.fromEntries(
            (task.NetworksAttachments ?? []).map(({ Network, Addresses }) => [
              Network.Spec.Name,
              Addresses?.[0]?.split("/")[0] ?? "",
            ]),
          ),
          isCurrent: isDeepStrictEqual(task.Spec.ContainerSpec, Spec.TaskTemplate.ContainerSpec),
          isWanted: ["running", "ready"].includes(task.DesiredState),
        })),
    }));
}

const isEngineDown = ({ NodeID }: TaskInfo, nodes: NodeInfo[]) =>
  nodes.some(({ ID, Status }) => ID === NodeID && Status.State === "down");

/** Whether a task of the service runs on any engine. Swarm lists the tasks of a removed service until they have exited. */
export async function hasRunningTask(serviceId: string): Promise<boolean> {
  const docker = connectDocker();
  const [tasks, nodes] = (await Promise.all([docker.listTasks(), docker.listNodes()])) as [
    TaskInfo[],
    NodeInfo[],
  ];
  return tasks.some(
    (task) =>
      task.ServiceID === serviceId && task.Status.State === "running" && !isEngineDown(task, nodes),
  );
}

/** Id of the service's running container on the connected engine; undefined if there is none. */
export async function findLocalTaskContainer(service: string): Promise<string | undefined> {
  const filters = { label: [`${SERVICE_NAME_LABEL}=${service}`] };
  const [container] = await connectDocker().listContainers({ filters });
  return container?.Id;
}

/** Host names of the engines that the Swarm cannot reach. A drained engine is down on purpose. */
export async function listDownEngines(): Promise<string[]> {
  const nodes = (await connectDocker().listNodes()) as NodeInfo[];
  const nameOf = ({ Description, ID }: NodeInfo) => Description?.Hostname ?? ID;
  // A machine that has joined again is listed twice.
  const reachable = nodes.filter(({ Status }) => Status.State !== "down").map(nameOf);
  const used = nodes.filter(({ Spec }) => Spec?.Availability !== "drain").map(nameOf);
  return [...new Set(used)].filter((name) => !reachable.includes(name)).sort();
}

/** The typings of a task lack `logs`, which takes the same options as for a container. */
export const toLogSource = (task: string) =>
  connectDocker().getTask(task) as unknown as Docker.Container;

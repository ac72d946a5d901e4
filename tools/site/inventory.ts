/** The running site of a stack: everything on the engine that carries the site's label. */
import type Docker from "dockerode";
import { serviceOf } from "../../hosting/compose/containers";
import type { Crash } from "../../hosting/compose/crashes";
import { listStopped, type RecordedServices } from "../../hosting/compose/stopped";
import { selectRunningJobs, type RunningJob } from "../../hosting/release/runningJobs";
import { findCheckTime, findHalfRelease } from "../../hosting/release/record";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf, prefixOf } from "../../lib/engine/containerName";
import { hasProcesses } from "../../lib/engine/containerState";
import { listDownEngines, readServices, type ServiceTasks } from "../../swarm/tasks";
import { sortNodes } from "../../lib/haproxy/render";
import { LAB_LABEL } from "../../lib/engine/labels";
import { COLLECTOR_NAME, NETWORK_NAME } from "../../lib/plan/topology";
import type { Role } from "../../lib/engine/containerPlan";
import {
  listSiteContainers,
  summarizeContainer,
  toShortId,
  type LabContainer,
} from "../../lib/status/containers";
import { nameCommit } from "../../lib/state/commits";
import type { HostingState } from "../../hosting/state";
import { isUpdating, wasInterrupted } from "../stack/lock";
import { listRefused, type RefusedImage } from "./imageMarks";

/** A container that Docker Compose runs next to the nodes. `name` is the name of its service. */
export type ServiceContainer = ReturnType<typeof summarizeContainer> & {
  name: string;
  /** A recent crash, after which Docker has restarted the container. Only `status` and `live` look for one. */
  crash?: Crash;
};

/** What the declared nodes run. A manually added node copies these settings. */
export interface DeclaredNodeSpec {
  /** The image's id; on a Swarm, its name in the registry. */
  image: string;
  /** Environment variables, including the image's. */
  env: string[];
  /** Memory limit, bytes. */
  memory: number;
}

/** The site of a stack, as the engine reports it. */
export interface SiteInventory {
  /** Value of the label on everything that belongs to the site. */
  id: string;
  stack: string;
  namePrefix: string;
  network: { name: string; subnet: string };
  /** The balancer first, then the web nodes by number, then the nodes of other services. */
  containers: LabContainer[];
  /** The other compose services, and the shared proxy. */
  services?: ServiceContainer[];
  /** Running containers of `docker compose up` whose services have nodes. */
  secondCopies?: ServiceContainer[];
  /** The name of the commit from which an image was built, by the image's short id. */
  commits?: Record<string, string>;
  /** Name of the web service in the compose file. */
  web?: string;
  /** Names of the services that should be running, but are not. */
  stopped?: string[];
  /** A sentence on the services that an unfinished update has left with other images than the recorded release. */
  halfRelease?: string;
  /** The jobs that still run although their update has ended. */
  leftJobs?: RunningJob[];
  /** Whether a process that runs has locked the stack. Only the locks of a local state are visible. */
  isLocked?: boolean;
  /** Whether a process that is dead has locked the stack. */
  wasInterrupted?: boolean;
  /** Clock time at which an update last accepted the services, ms. */
  checkedAt?: number;
  /** The newer images that `update` does not deploy, because nodes have failed with them. */
  refused?: RefusedImage[];
  /** On a Swarm: the tasks that have exited, but still have their logs. */
  exited?: LabContainer[];
  /** On a Swarm: host names of the engines that are down. */
  downEngines?: string[];
  /** The log collector, if `centralLogs` is set. */
  collector?: LabContainer;
  /** The containers through which the other services call the nodes. */
  relays: LabContainer[];
}

/** The site that Pulumi's state records, if it exists on this engine. */
export async function inspectLab(
  stack: string,
  state: HostingState,
): Promise<SiteInventory | undefined> {
  const { labId: id, services: recorded } = state;
  if (state.network === undefined || id === undefined) return undefined;
  const docker = connectDocker();
  const [[network], containers] = await Promise.all([
    docker.listNetworks({ filters: { id: [state.network] } }),
    docker.listContainers({ all: true }),
  ]);
  if (network === undefined) return undefined;
  const started = recorded ? listServices(containers, recorded) : [];
  const hasNodes = ({ name }: ServiceContainer) =>
    [recorded!.web, ...(recorded!.others ?? [])].includes(name);
  const others = started.filter((container) => !hasNodes(container));
  const stopped = recorded ? listStopped(recorded, containers) : [];
  for (const name of state.sharedProxies) {
    const proxy = containers.find((container) => nameOf(container) === name);
    if (proxy) others.push({ ...summarizeContainer(proxy), name });
    if (proxy?.State !== "running") stopped.push(name);
  }
  const namePrefix = prefixOf(network.Name, NETWORK_NAME);
  const halfRelease = findHalfRelease(state, containers);
  const model = recorded && { name: recorded.project, services: recorded.services };
  const jobs = model ? selectRunningJobs(containers, model) : [];
  const isLocked = isUpdating(stack);
  const lab = {
    ...toSiteInventory({ id, stack }, network, containers),
    commits: nameCommits(state),
    web: recorded?.web,
    services: others,
    secondCopies: started.filter(
      (container) => hasNodes(container) && hasProcesses(container.state),
    ),
    stopped,
    halfRelease: isLocked ? undefined : halfRelease,
    leftJobs: jobs.length > 0 && !isLocked ? jobs : undefined,
    isLocked,
    wasInterrupted: wasInterrupted(stack),
    checkedAt: findCheckTime(state),
    ...(recorded && { refused: await listRefused({ namePrefix, stack }, state) }),
  };
  if (network.Driver !== "overlay") return lab;
  // Leaves out the jobs that only pull images.
  const mode: ("global" | "replicated")[] = ["global", "replicated"];
  const services = await docker.listServices({
    filters: { label: [`${LAB_LABEL}=${id}`], mode },
  });
  const tasks = await readServices(services.map(({ ID }) => ID));
  const taskContainers = tasks.flatMap((service) => toTaskContainers(service, lab, true));
  const exited = tasks.flatMap((service) => toTaskContainers(service, lab, false));
  return {
    ...lab,
    exited: exited.filter(({ id, role }) => id !== "" && role !== "logs"),
    downEngines: await listDownEngines(),
    collector: taskContainers.find(({ role }) => role === "logs"),
    containers: sortNodes([
      ...taskContainers.filter(({ role }) => role !== "logs"),
      ...lab.containers,
    ]),
  };
}

function nameCommits({ release }: HostingState): Record<string, string> {
  const commits = Object.entries(release?.__commits ?? {});
  return Object.fromEntries(
    commits.map(([image, commit]) => [toShortId(image)!, nameCommit(commit, image)]),
  );
}

/** @throws Error if no declared node exists */
export async function readDeclaredNodeSpec({
  stack,
  containers,
}: SiteInventory): Promise<DeclaredNodeSpec> {
  const node = containers.find(({ role, origin }) => role === "backend" && origin === "pulumi");
  if (node === undefined) {
    throw new Error(
      `no declared node exists; create them with: npx pulumi up --refresh --stack ${stack}`,
    );
  }
  // On a Swarm, the container may be on another engine, so the service is inspected instead.
  if (node.engine !== undefined) {
    const { Spec } = (await connectDocker()
      .getService(node.containerName)
      .inspect()) as Docker.Service;
    const { ContainerSpec, Resources } = Spec!.TaskTemplate as Docker.ContainerTaskSpec;
    const { Env = [], Image } = ContainerSpec!;
    return { image: Image!, env: Env, memory: Resources!.Limits!.MemoryBytes! };
  }
  const { Image, Config, HostConfig } = await connectDocker().getContainer(node.id).inspect();
  return { image: Image, env: Config.Env, memory: HostConfig.Memory! };
}

/** @param containers all containers on the engine */
export function toSiteInventory(
  { id, stack }: Pick<SiteInventory, "id" | "stack">,
  network: Docker.NetworkInspectInfo,
  containers: Docker.ContainerInfo[],
): SiteInventory {
  const namePrefix = prefixOf(network.Name, NETWORK_NAME);
  const siteContainers = listSiteContainers({ id, network: network.Name }, containers);
  return {
    id,
    stack,
    namePrefix,
    network: { name: network.Name, subnet: network.IPAM?.Config?.[0]?.Subnet ?? "" },
    containers: sortNodes(
      siteContainers.filter(({ role }) => role === "balancer" || role === "backend"),
    ),
    collector: siteContainers.find(({ role }) => role === "logs"),
    relays: siteContainers.filter(({ role }) => role === "relay"),
  };
}

const listServices = (containers: Docker.ContainerInfo[], { project }: RecordedServices) =>
  containers.flatMap((container): ServiceContainer[] => {
    const name = serviceOf(container, project);
    return name ? [{ ...summarizeContainer(container), name }] : [];
  });

function roleOfService(shortName: string, isGlobal: boolean): Role {
  if (isGlobal) return "balancer";
  return shortName === COLLECTOR_NAME ? "logs" : "backend";
}

/** A service's tasks as containers of the site. The name of a balancer ends with the name of its engine. */
function toTaskContainers(
  { name, isGlobal, tasks }: ServiceTasks,
  { namePrefix, network }: Pick<SiteInventory, "namePrefix" | "network">,
  areWanted: boolean,
): LabContainer[] {
  const shortName = name.slice(namePrefix.length);
  const isFailing = tasks.some((task) => !task.isWanted && task.isCurrent && task.error !== "");
  return (
    tasks
      .filter(({ isWanted }) => isWanted === areWanted)
      // With start-first, a node has two tasks until the new one is healthy.
      .sort((a, b) => Number(b.state === "running") - Number(a.state === "running"))
      .map(({ id, container, image, state, addresses, engine, isHere }) => ({
        id: container,
        task: id,
        name: isGlobal ? `${shortName}-${engine}` : shortName,
        containerName: name,
        role: roleOfService(shortName, isGlobal),
        origin: "pulumi",
        // Swarm keeps restarting a failing task, so the state of the task itself is not stable.
        state: isFailing && !isGlobal && state !== "running" ? "failed" : state,
        image: toShortId(image),
        address: addresses[network.name] ?? "",
        engine,
        isElsewhere: !isHere,
      }))
  );
}

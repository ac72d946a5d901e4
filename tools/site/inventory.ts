/** The running lab of a stack: what the engine has with the lab's label. */
import type Docker from "dockerode";
import { addressOn } from "../../lib/engine/address";
import { serviceOf } from "../../hosting/compose/containers";
import { listStopped, type RecordedServices } from "../../hosting/compose/stopped";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf, prefixOf } from "../../lib/engine/containerName";
import { isByHand, toNodeName } from "../../lib/engine/manualNodes";
import { readServices, type ServiceTasks } from "../../lib/engine/tasks";
import { sortNodes } from "../../lib/haproxy/render";
import type { Origin } from "../../lib/plan/containerSettings";
import { IMAGE_LABEL, LAB_LABEL, ROLE_LABEL, SPARE_LABEL } from "../../lib/engine/labels";
import { COLLECTOR_NAME } from "../../lib/plan/topology";
import type { Role } from "../../lib/engine/containerPlan";
import type { HostingState } from "../../hosting/state";
import { listRefused, type RefusedImage } from "./imageMarks";

/** One container of the lab, running or not. */
export interface LabContainer {
  id: string;
  /** Name in the lab. */
  name: string;
  containerName: string;
  role: Role;
  origin: Origin;
  /** Whether it only runs during an update. */
  isSpare?: boolean;
  /** State that Docker reports: running, exited, paused, … */
  state: string;
  /** Docker's description of it, such as `Up 3 seconds`; a Swarm has none. */
  status?: string;
  /** Short id of its image. */
  image?: string;
  /** Address in the lab's network. A stopped container keeps it. */
  address: string;
  /** On a Swarm: id of the task that the container belongs to. */
  task?: string;
  /** On a Swarm: host name of the engine that runs the container. */
  engine?: string;
  /** Whether that is another engine than the connected one. No command can be run in the container then. */
  isElsewhere?: boolean;
}

/** A container that Docker Compose runs beside the nodes. Its name is that of the service. */
export type ServiceContainer = ReturnType<typeof describeContainer> & { name: string };

/** What the declared nodes run. A node added by hand runs the same. */
export interface NodeModel {
  /** Id; on a Swarm its name in the registry. */
  image: string;
  /** Environment variables, with those of the image. */
  env: string[];
  /** Memory limit, bytes. */
  memory: number;
}

/** The lab of a stack, as the engine has it. */
export interface Lab {
  /** Value of the label on everything that belongs to the lab. */
  id: string;
  stack: string;
  namePrefix: string;
  network: { name: string; subnet: string };
  /** The balancer first, then the nodes in the order of their numbers, and those of other services last. */
  containers: LabContainer[];
  /** The other services of a compose file, and the container that shares the site's ports with others. */
  services?: ServiceContainer[];
  /** The service of this file that visitors open. */
  web?: string;
  /** Names of those that should run, but do not. */
  stopped?: string[];
  /** The newer images that `update` does not deploy, because nodes have failed with them. */
  refused?: RefusedImage[];
  /** The container that collects the log lines of the others, with `centralLogs`. */
  collector?: LabContainer;
  /** The containers through which the other services call the nodes. */
  relays: LabContainer[];
}

/**
 * The lab that Pulumi's state describes, if it is on this engine.
 *
 * @throws Error with the command that helps, if a version deployed it that gave it no id
 */
export async function inspectLab(stack: string, state: HostingState): Promise<Lab | undefined> {
  const { labId: id, services: recorded } = state;
  if (state.network === undefined) return undefined;
  if (id === undefined) {
    const way = `npx pulumi up --stack ${stack}`;
    throw new Error(
      `an older version of this program deployed the site of stack ${stack}; take it over with: ${way}`,
    );
  }
  const docker = connectDocker();
  const [[network], containers] = await Promise.all([
    docker.listNetworks({ filters: { id: [state.network] } }),
    docker.listContainers({ all: true }),
  ]);
  if (network === undefined) return undefined;
  const others = recorded ? listServices(containers, recorded) : [];
  const stopped = recorded ? listStopped(recorded, containers) : [];
  for (const name of state.sharedProxies) {
    const entrance = containers.find((container) => nameOf(container) === name);
    if (entrance) others.push({ ...describeContainer(entrance), name });
    if (entrance?.State !== "running") stopped.push(name);
  }
  const namePrefix = prefixOf(network.Name);
  const lab = {
    ...toLab({ id, stack }, network, containers),
    web: recorded?.web,
    services: others,
    stopped,
    ...(recorded && { refused: await listRefused({ namePrefix, stack }, state) }),
  };
  if (network.Driver !== "overlay") return lab;
  // Without the jobs that only pull images.
  const mode: ("global" | "replicated")[] = ["global", "replicated"];
  const services = await docker.listServices({
    filters: { label: [`${LAB_LABEL}=${id}`], mode },
  });
  const tasks = await readServices(services.map(({ ID }) => ID));
  const found = tasks.flatMap((service) => describeTasks(service, lab));
  return {
    ...lab,
    collector: found.find(({ role }) => role === "logs"),
    containers: sortNodes([...found.filter(({ role }) => role !== "logs"), ...lab.containers]),
  };
}

/** @throws Error if no declared node exists */
export async function readNodeModel({ stack, containers }: Lab): Promise<NodeModel> {
  const node = containers.find(({ role, origin }) => role === "backend" && origin === "pulumi");
  if (node === undefined) {
    throw new Error(
      `no declared node exists; create them with: npx pulumi up --refresh --stack ${stack}`,
    );
  }
  // Another engine of a Swarm can have the container.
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

/** @param containers all that the engine has */
export function toLab(
  { id, stack }: Pick<Lab, "id" | "stack">,
  network: Docker.NetworkInspectInfo,
  containers: Docker.ContainerInfo[],
): Lab {
  const namePrefix = prefixOf(network.Name);
  const attached = containers.flatMap((container) => {
    const attachment = container.NetworkSettings.Networks[network.Name];
    return attachment ? [{ container, address: addressOn(attachment) }] : [];
  });
  const own = attached.filter(({ container: { Labels } }) =>
    LAB_LABEL in Labels ? Labels[LAB_LABEL] === id : isByHand(Labels),
  );
  const described = own.map(({ container, address }): LabContainer => {
    const { Labels } = container;
    const common = describeContainer(container);
    return {
      ...common,
      name: toNodeName(Labels, common.containerName, namePrefix),
      address,
      role: (Labels[ROLE_LABEL] ?? "backend") as Role,
      origin: isByHand(Labels) ? "hand" : "pulumi",
      ...(SPARE_LABEL in Labels && { isSpare: true }),
    };
  });
  return {
    id,
    stack,
    namePrefix,
    network: { name: network.Name, subnet: network.IPAM?.Config?.[0]?.Subnet ?? "" },
    containers: sortNodes(
      described.filter(({ role }) => role === "balancer" || role === "backend"),
    ),
    collector: described.find(({ role }) => role === "logs"),
    relays: described.filter(({ role }) => role === "relay"),
  };
}

const listServices = (
  containers: Docker.ContainerInfo[],
  { project, web, others = [] }: RecordedServices,
) =>
  containers.flatMap((container): ServiceContainer[] => {
    const name = serviceOf(container, project);
    // `docker compose up` can have left a container of a service that nodes run.
    return name && ![web, ...others].includes(name)
      ? [{ ...describeContainer(container), name }]
      : [];
  });

const describeContainer = ({
  Id,
  ImageID,
  Labels,
  Names,
  State,
  Status,
}: Docker.ContainerInfo) => ({
  id: Id,
  containerName: nameOf({ Id, Names }),
  state: State,
  status: Status,
  image: toShortId(Labels[IMAGE_LABEL] ?? ImageID),
});

/** A service's tasks as containers of the lab. The name of a balancer ends with the name of its engine. */
function describeTasks(
  { name, isGlobal, tasks }: ServiceTasks,
  { namePrefix, network }: Pick<Lab, "namePrefix" | "network">,
): LabContainer[] {
  const inTheLab = name.slice(namePrefix.length);
  const isFailing = tasks.some((task) => !task.isWanted && task.isCurrent && task.error !== "");
  return tasks
    .filter(({ isWanted }) => isWanted)
    .map(({ id, container, image, state, addresses, engine, isHere }) => ({
      id: container,
      task: id,
      name: isGlobal ? `${inTheLab}-${engine}` : inTheLab,
      containerName: name,
      role: isGlobal ? "balancer" : inTheLab === COLLECTOR_NAME ? "logs" : "backend",
      origin: "pulumi",
      // Swarm restarts a failing task again and again, so the state of the task itself changes all the time.
      state: isFailing && !isGlobal && state !== "running" ? "failed" : state,
      image: toShortId(image),
      address: addresses[network.name] ?? "",
      engine,
      isElsewhere: !isHere,
    }));
}

/** @param image an id, or a name that ends with one */
export const toShortId = (image = "") => /sha256:(\w{12})/.exec(image)?.[1];

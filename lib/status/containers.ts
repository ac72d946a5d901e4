/** The containers of a site, as the engine reports them. */
import type Docker from "dockerode";
import { addressOn } from "../engine/address";
import { nameOf, prefixOf } from "../engine/containerName";
import type { Role } from "../engine/containerPlan";
import { IMAGE_LABEL, LAB_LABEL, ROLE_LABEL, SPARE_LABEL } from "../engine/labels";
import { isManuallyAdded, toNodeName } from "../engine/manualNodes";
import type { Origin } from "../plan/containerSettings";
import { NETWORK_NAME } from "../plan/topology";

/** One container of the site, running or not. */
export interface LabContainer {
  id: string;
  /** Name within the site, such as `s1`. */
  name: string;
  containerName: string;
  role: Role;
  origin: Origin;
  /** Whether the container is a spare node, which runs only during an update. */
  isSpare?: boolean;
  /** State that Docker reports: running, exited, paused, … */
  state: string;
  /** Docker's status text, such as `Up 3 seconds`; absent on a Swarm. */
  status?: string;
  /** How often Docker has restarted the container. Only diagnose.ts reads it, where it matters. */
  restartCount?: number;
  /** Its last exit, on the engine's clock, ms. Read together with `restartCount`. */
  exitedAt?: number;
  /** Short id of its image. */
  image?: string;
  /** Address in the site's network. A stopped container keeps it. */
  address: string;
  /** On a Swarm: id of the task that the container belongs to. */
  task?: string;
  /** On a Swarm: host name of the engine that runs the container. */
  engine?: string;
  /** Whether the container runs on another engine than the connected one, so no command can be run in it. */
  isElsewhere?: boolean;
}

/**
 * @param site the value of its label, and the name of its network
 * @param containers all containers on the engine
 */
export function listSiteContainers(
  { id, network }: { id: string; network: string },
  containers: Docker.ContainerInfo[],
): LabContainer[] {
  const namePrefix = prefixOf(network, NETWORK_NAME);
  const attached = containers.flatMap((container) => {
    const attachment = container.NetworkSettings.Networks[network];
    return attachment ? [{ container, address: addressOn(attachment) }] : [];
  });
  const belonging = attached.filter(({ container: { Labels } }) =>
    LAB_LABEL in Labels ? Labels[LAB_LABEL] === id : isManuallyAdded(Labels),
  );
  return belonging.map(({ container, address }): LabContainer => {
    const { Labels } = container;
    const common = summarizeContainer(container);
    return {
      ...common,
      name: toNodeName(Labels, common.containerName, namePrefix),
      address,
      role: (Labels[ROLE_LABEL] ?? "backend") as Role,
      origin: isManuallyAdded(Labels) ? "hand" : "pulumi",
      ...(SPARE_LABEL in Labels && { isSpare: true }),
    };
  });
}

export const summarizeContainer = ({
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

/** @param image an id, or a name that ends with one */
export const toShortId = (image = "") => /sha256:(\w{12})/.exec(image)?.[1];

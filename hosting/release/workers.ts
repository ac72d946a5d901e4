/** Compares the containers of workers and nodes with the images of a release. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { hasProcesses } from "../../lib/engine/containerState";
import { hasImage } from "../../lib/engine/image";
import { ROLE_LABEL } from "../../lib/engine/labels";
import { suffixOf } from "../../lib/settings/nodeName";
import { nodeOf } from "../compose/containers";
import type { ComposeModel } from "../compose/model";
import type { Project, ReleasedProject } from "./project";
import { hasSameImage } from "./sharedCode";

/** Marks a container that runs an earlier version than its compose file declares. */
export const RESTORED_LABEL = "dynamic-scaling-lab.restored";

export type Container = Pick<Docker.ContainerInfo, "ImageID" | "Labels" | "State">;

/** What `status` knows of a project without the passphrase. */
export interface ProjectNames extends Pick<Project, "nodeServices"> {
  model: Pick<ComposeModel, "name">;
}

export const isActive = ({ State }: Pick<Container, "State">): boolean => hasProcesses(State);

/** The nodes of a service that are not stopped, including spare nodes. */
export function listActiveNodes<T extends Container>(
  containers: T[],
  { model, nodeServices: [web] }: ProjectNames,
  service: string,
): T[] {
  return containers.filter((container) => {
    const node = nodeOf(container, model.name);
    if (!node || container.Labels[ROLE_LABEL] !== "backend") return false;
    return isActive(container) && (suffixOf(node).slice(1) || web) === service;
  });
}

/**
 * The image that a worker had in a release. The image of its nodes stands in, unless the worker was added later.
 *
 * @returns undefined if the engine has no such image
 */
export async function findReleasedImage(name: string, released: ReleasedProject) {
  const { images, model } = released;
  const leader = released.roles[name].leader!;
  // Older releases have recorded no workers, and a worker may have had another name.
  const recorded = Object.keys(images).filter((other) => !released.nodeServices.includes(other));
  const isAdded =
    recorded.length > 0 && recorded.every((other) => other !== name && other in model.services);
  const candidates = [images[name]];
  if (!isAdded && hasSameImage(model, name, leader)) candidates.push(images[leader]);
  for (const image of candidates) {
    if (image && (await hasImage(connectDocker(), image))) return image;
  }
  return undefined;
}

export const runsImage = (replicas: Container[], image?: string): boolean =>
  replicas.length > 0 &&
  replicas.every((replica) => isActive(replica) && replica.ImageID === image);

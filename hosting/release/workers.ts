/** A worker is a long-running service that shares the build or the image of a service with nodes. */
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { hasProcesses } from "../../lib/engine/containerState";
import { hasImage } from "../../lib/engine/image";
import { ROLE_LABEL } from "../../lib/engine/labels";
import { suffixOf } from "../../lib/settings/nodeName";
import { listReplicas, nodeOf } from "../compose/containers";
import { imageOf, type ComposeModel, type Service } from "../compose/model";
import { findDatabaseFolder } from "../compose/sharedData";
import { countReplicas, hasCompleted, listJobs } from "../compose/stopped";
import type { Project, ReleasedProject } from "./project";

/** Marks a container that runs an earlier version than its compose file declares. */
export const RESTORED_LABEL = "dynamic-scaling-lab.restored";

/** For each worker, the service with nodes whose code it runs. */
export type Workers = Record<string, string>;

export type Container = Pick<Docker.ContainerInfo, "ImageID" | "Labels" | "State" | "Status">;

/** What `status` knows of a project without the passphrase. */
export interface ProjectNames extends Pick<Project, "nodeServices"> {
  model: Pick<ComposeModel, "name">;
}

/** The compose file does not reveal a job that nothing waits for. {@link isLongRunning} tells it from a worker. */
export function findWorkers({ model, nodeServices }: Project): Workers {
  const excluded = [...nodeServices, ...listJobs(model)];
  const workers: Workers = {};
  for (const [name, service] of Object.entries(model.services)) {
    if (excluded.includes(name) || countReplicas(service) === 0) continue;
    if (findDatabaseFolder(model, name)) continue;
    const leader =
      nodeServices.find((other) => hasSameImage(model, name, other)) ??
      nodeServices.find((other) => hasSameDockerfile(service, model.services[other]));
    if (leader) workers[name] = leader;
  }
  return workers;
}

/** Whether one service could run the image of the other. */
export function hasSameImage(model: ComposeModel, a: string, b: string): boolean {
  const { services } = model;
  const nameImage = (name: string) => imageOf(model, name, services[name]).replace(/:latest$/, "");
  const { build } = services[a];
  return (
    nameImage(a) === nameImage(b) ||
    (build !== undefined && isDeepStrictEqual(build, services[b].build))
  );
}

/** The targets and the arguments may differ. */
const hasSameDockerfile = ({ build: a }: Service, { build: b }: Service) =>
  a !== undefined &&
  a.context === b?.context &&
  a.dockerfile === b.dockerfile &&
  a.dockerfile_inline === b.dockerfile_inline;

export const alwaysRestarts = ({ restart }: Service): boolean =>
  restart === "always" || restart === "unless-stopped";

export const isActive = ({ State }: Pick<Container, "State">): boolean => hasProcesses(State);

/** Whether a service is no job, so that it is safe to start with its image of a release. */
export function isLongRunning(name: string, released: ReleasedProject, containers: Container[]) {
  const { images, model } = released;
  if (alwaysRestarts(model.services[name])) return true;
  // A release also records a slow job as running. Such a job has completed since, or was pruned.
  const replicas = listReplicas(containers, model.name, name);
  return name in images && replicas.length > 0 && !replicas.some(hasCompleted);
}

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
  const leader = findWorkers(released)[name];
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

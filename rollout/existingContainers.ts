/** Looks up the containers that are in Pulumi's state, or that Pulumi is about to create, on the engine. */
import type Docker from "dockerode";
import { connectDocker } from "../lib/engine/connect";
import { nameOf } from "../lib/engine/containerName";
import { isReviewDryRun } from "../lib/engine/pretend";
import { PREVIOUS, VERSION_LABEL, type Label } from "../lib/engine/labels";

/** How long one container list from the engine is reused, so that many lookups need only one request. */
const CACHE_MS = 1000;
let cachedList: Promise<Docker.ContainerInfo[]> | undefined;

/** Whether a container was removed outside Pulumi. A container with the same name, parked or not, counts as present. */
export async function isGone(id?: string, name?: string): Promise<boolean> {
  if (isReviewDryRun) return false;
  if (cachedList === undefined) {
    cachedList = connectDocker().listContainers({ all: true });
    setTimeout(() => {
      cachedList = undefined;
    }, CACHE_MS).unref();
  }
  const matches = (container: Docker.ContainerInfo) =>
    container.Id === id || [name, `${name}${PREVIOUS}`].includes(nameOf(container));
  return !(await cachedList).some(matches);
}

/** Adds a label with the version digest to the inputs of a container that a rollout starts before Pulumi does. */
export function addVersionLabel<T extends object>(container: T, version: string): T {
  const { labels = [] } = container as { labels?: Label[] };
  return { ...container, labels: [...labels, { label: VERSION_LABEL, value: version }] };
}

/**
 * Finds the container that Pulumi is about to create, if this update or an interrupted one has already started it.
 *
 * @returns its id
 */
export async function findAdoptableContainer(
  name?: string,
  version?: string,
): Promise<string | undefined> {
  if (!name || !version) return undefined;
  const info = await connectDocker()
    .getContainer(name)
    .inspect()
    .catch(() => undefined);
  const matches = info?.State.Running && info.Config.Labels[VERSION_LABEL] === version;
  return matches ? info.Id : undefined;
}

/** What the engine has of the containers in Pulumi's state, and of those that it is about to create. */
import type Docker from "dockerode";
import { connectDocker } from "../lib/engine/connect";
import { nameOf } from "../lib/engine/containerName";
import { isPretended } from "../lib/engine/pretend";
import { PREVIOUS, VERSION_LABEL, type Label } from "../lib/engine/labels";

/** Time for which one answer of the engine counts for all containers. */
const LISTED_FOR_MS = 1000;
let listed: Promise<Docker.ContainerInfo[]> | undefined;

/** Whether a person has removed a container. Another one with its name can have taken its place. */
export async function isGone(id?: string, name?: string): Promise<boolean> {
  if (isPretended) return false;
  if (listed === undefined) {
    listed = connectDocker().listContainers({ all: true });
    setTimeout(() => (listed = undefined), LISTED_FOR_MS).unref();
  }
  const isIt = (it: Docker.ContainerInfo) =>
    it.Id === id || [name, `${name}${PREVIOUS}`].includes(nameOf(it));
  return !(await listed).some(isIt);
}

/** Adds the digest of its version to the description of a container that an update tries before Pulumi wants it. */
export function markTried<T extends object>(container: T, version: string): T {
  const { labels = [] } = container as { labels?: Label[] };
  return { ...container, labels: [...labels, { label: VERSION_LABEL, value: version }] };
}

/** Finds the container that Pulumi wants to create, if it runs, because this or an interrupted update has created it. @returns its id */
export async function findTried(name?: string, version?: string): Promise<string | undefined> {
  if (!name || !version) return undefined;
  const found = await connectDocker()
    .getContainer(name)
    .inspect()
    .catch(() => undefined);
  const isIt = found?.State.Running && found.Config.Labels[VERSION_LABEL] === version;
  return isIt ? found.Id : undefined;
}

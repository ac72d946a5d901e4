/** Looks up the containers that are in Pulumi's state, or that Pulumi is about to create, on the engine. */
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { LAB_LABEL, toLabelMap, type Label } from "../../lib/engine/labels";
import { isReviewDryRun } from "../../lib/engine/pretend";

/** How long one container list from the engine is reused, so that many lookups need only one request. */
const CACHE_MS = 1000;
let cachedList: Promise<Docker.ContainerInfo[]> | undefined;

/** Whether the engine has no container with any of these ids or names. */
export async function isGone(...idsOrNames: (string | undefined)[]): Promise<boolean> {
  if (isReviewDryRun) return false;
  if (cachedList === undefined) {
    cachedList = connectDocker().listContainers({ all: true });
    setTimeout(() => {
      cachedList = undefined;
    }, CACHE_MS).unref();
  }
  const matches = (container: Docker.ContainerInfo) =>
    idsOrNames.includes(container.Id) || idsOrNames.includes(nameOf(container));
  return !(await cachedList).some(matches);
}

/**
 * Finds the container in which a stop-first stage has tried a node's new version. rollout/resources/guard.ts has removed any other
 * container of the node.
 *
 * @returns its id
 */
export async function findSuccessor(name: string, labels: Label[]) {
  const info = await connectDocker().getContainer(name).inspect().catch(ignoreNotFound);
  const isOfSite = info?.Config.Labels[LAB_LABEL] === toLabelMap(labels)[LAB_LABEL];
  return isOfSite && info?.State.Running ? info.Id : undefined;
}

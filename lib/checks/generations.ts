/**
 * Pulumi compares a resource with its state, not with the engine, so it would not notice a removed container or image.
 * Each one therefore has a generation, in a label or a build argument, that increases whenever it is missing. The
 * changed input makes every Docker provider recreate the resource, and the preview shows that.
 */
import { connectDocker } from "../engine/connect";
import { hasImage, isLostImage } from "../engine/image";
import { GENERATION_LABEL, PREVIOUS, type Label } from "../engine/labels";
import { containersOf, type Topology } from "../plan/topology";
import type { StackState } from "../state/stackState";
import type { Host } from "./host";

/** Generations by container or image name. A resource that was never missing has no entry. */
export type Generations = Record<string, number>;

export const GENERATION_ARGUMENT = "GENERATION";

const nextGeneration = (recorded: string | undefined, isMissing: boolean) =>
  Number(recorded ?? 0) + (isMissing ? 1 : 0);

const readGeneration = (labels?: Label[]) =>
  labels?.find(({ label }) => label === GENERATION_LABEL)?.value;

export function planContainerGenerations(
  topology: Topology,
  { containers, recorded }: Pick<Host, "containers" | "recorded">,
): Generations {
  const existing = new Set(containers.map(({ name }) => name));
  const generations: Generations = {};
  for (const { containerName: name } of containersOf(topology)) {
    const labels = recorded.labels.get(name);
    // An interrupted update can have parked the container under another name.
    const isMissing = labels !== undefined && !existing.has(name) && !existing.has(name + PREVIOUS);
    const generation = nextGeneration(readGeneration(labels), isMissing);
    if (generation > 0) generations[name] = generation;
  }
  return generations;
}

/** Whether the plan has raised a container's generation, because the container is missing. */
export const isRecreated = (name: string, planned: Generations, recorded: StackState): boolean =>
  (planned[name] ?? 0) > Number(readGeneration(recorded.labels.get(name)) ?? 0);

export async function planImageGenerations(
  { collector, images, registry }: Topology,
  { buildArgs, imageIds }: Pick<StackState, "buildArgs" | "imageIds">,
): Promise<Generations> {
  const built = Object.values(images).filter((name) => buildArgs.has(name));
  // A Swarm pulls its images from the registry, so an update also works through a manager that did not build them.
  const local = registry ? [] : built;
  const gone = await Promise.all(local.map((name) => isGone(name, imageIds.get(name))));
  const missing = local.filter((_, i) => gone[i]);
  // `docker image prune --all` removes a base image that no container runs. Only the log collector and the build of
  // another image need it back.
  const needsBase = collector !== undefined || missing.some((name) => name !== images.base);
  const generations: Generations = {};
  for (const name of built) {
    const isMissing = missing.includes(name) && (name !== images.base || needsBase);
    const generation = nextGeneration(buildArgs.get(name)![GENERATION_ARGUMENT], isMissing);
    if (generation > 0) generations[name] = generation;
  }
  return generations;
}

/** Checks the id too: with the containerd image store, a build deletes the image whose tag it takes. */
async function isGone(name: string, id = ""): Promise<boolean> {
  const docker = connectDocker();
  return !(await hasImage(docker, name)) || (await isLostImage(docker, id));
}

/** Resource hooks that prepare the engine just before Pulumi creates a Docker resource. A preview runs no hooks. */
import * as pulumi from "@pulumi/pulumi";
import { buildImage } from "../lib/engine/build";
import { connectDocker, ignoreNotFound } from "../lib/engine/connect";
import { holdImageOf } from "../lib/engine/imageStore";
import { LAB_LABEL, toLabelMap, type Label } from "../lib/engine/labels";
import { stopAndRemoveContainer, stopAndRemoveMatching } from "../lib/engine/remove";
import type { RecordedNetwork } from "../lib/plan/topology";
import { awaitOutputs } from "../lib/pulumi/outputs";
import { changesEngine } from "../lib/site/changesEngine";
import { explainRename } from "../lib/site/renamedNetwork";

export interface VolumeMount {
  /** Name of the volume. */
  source: pulumi.Input<string>;
  target: string;
  /** For a volume that is not a Pulumi resource: the labels with which the hook creates it. */
  labels?: Label<pulumi.Input<string>>[];
}

interface Labelled {
  name: string;
  labels?: Label[];
}

/**
 * Builds the resource option `hooks`.
 *
 * @param hook occupies one of Pulumi's workers, so it may await only outputs on which its own resource depends
 */
function beforeCreate<Inputs>(hook: (inputs: Inputs, urn: string) => Promise<void>) {
  if (!changesEngine()) return undefined;
  // A hook gets secret inputs as outputs.
  const run = async ({ newInputs, urn }: pulumi.ResourceHookArgs) =>
    hook((await awaitOutputs(newInputs)) as Inputs, urn);
  return { beforeCreate: [run] };
}

/** Whether an object on the engine has the same site id as the declared resource. */
function belongsToSite(found: Record<string, string> | undefined, { labels = [] }: Labelled) {
  const id = labels.find(({ label }) => label === LAB_LABEL)?.value;
  return id !== undefined && found?.[LAB_LABEL] === id;
}

/**
 * Creates the volumes that have labels, because the official provider refuses `volumeOptions` on engines before Docker 26.
 * Removes a container with the same name that belongs to the site but is not in the state, as after an interrupted update.
 */
export const containerHooks = (volumes: VolumeMount[]) =>
  beforeCreate(async (inputs: Labelled) => {
    const docker = connectDocker();
    for (const { source, labels } of await awaitOutputs(volumes)) {
      if (labels) await docker.createVolume({ Name: source, Labels: toLabelMap(labels) });
    }
    const container = docker.getContainer(inputs.name);
    const found = await container.inspect().catch(ignoreNotFound);
    if (belongsToSite(found?.Config.Labels, inputs)) await stopAndRemoveContainer(container);
  });

/**
 * Removes a network with the same name that belongs to the site but is not in the state, and first its containers.
 *
 * @param recorded the network in the state. Pulumi deletes it before a replacement, but keeps it during a rename.
 */
export const networkHooks = (recorded?: RecordedNetwork) =>
  beforeCreate(async (inputs: Labelled, urn) => {
    const network = connectDocker().getNetwork(inputs.name);
    const found = await network.inspect().catch(ignoreNotFound);
    if (!found || !belongsToSite(found.Labels, inputs)) return;
    if (recorded?.name === inputs.name && recorded.urn !== urn) {
      throw new Error(explainRename(recorded));
    }
    const label = [`${LAB_LABEL}=${found.Labels![LAB_LABEL]}`];
    await stopAndRemoveMatching({ network: [inputs.name], label });
    await network.remove();
  });

interface ImageInputs {
  imageName: string;
  build: { context: string; dockerfile: string; platform: string; args?: Record<string, string> };
}

/**
 * The hooks for an image that is already in the state.
 *
 * @param balancer name of the balancer's container, if this is its image. The check on a spare balancer may need a copy of
 *   the running one, so its image has to outlive the build.
 */
export function imageHooks(balancer?: string): pulumi.ResourceHookBinding | undefined {
  const hooks = rebuildWithoutCache();
  if (!hooks || !balancer) return hooks;
  const hold = () => holdImageOf(balancer);
  return { beforeCreate: [hold, ...hooks.beforeCreate], beforeUpdate: [hold] };
}

/**
 * Pulumi creates such an image again only after `--replace`. The provider always builds from Docker's cache and would
 * return the same image, so this build first refreshes base images and packages.
 */
const rebuildWithoutCache = () =>
  beforeCreate(async ({ imageName, build }: ImageInputs) => {
    const { context, dockerfile, platform, args } = build;
    const warn = (message: string) => void pulumi.log.warn(message);
    const built = args?.BASE_ID ? [args.BASE_ID] : [];
    const options = { name: imageName, platform, args, isFresh: true, built, warn };
    await buildImage({ folder: context, dockerfile }, options);
  });

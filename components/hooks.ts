/** What has to happen on the engine just before Pulumi creates a Docker resource. A preview runs no hooks. */
import * as pulumi from "@pulumi/pulumi";
import { buildImage } from "../lib/engine/build";
import { connectDocker, orGone } from "../lib/engine/connect";
import { LAB_LABEL, type Label } from "../lib/engine/labels";
import { isPretended } from "../lib/engine/pretend";
import { endContainer, endListed } from "../lib/engine/remove";

interface Labelled {
  name: string;
  labels?: Label[];
}

const beforeCreate = <Inputs>(hook: (inputs: Inputs) => Promise<void>) =>
  isPretended
    ? undefined
    : { beforeCreate: [({ newInputs }: pulumi.ResourceHookArgs) => hook(newInputs as Inputs)] };

/** Whether an object on the engine has the site's id, as the declared one does. */
function belongsToSite(found: Record<string, string> | undefined, { labels = [] }: Labelled) {
  const id = labels.find(({ label }) => label === LAB_LABEL)?.value;
  return id !== undefined && found?.[LAB_LABEL] === id;
}

/** After an interrupted update, or with an older state, the site has a container of this name that Pulumi does not know. */
export const removeUnrecordedContainer = beforeCreate(async (inputs: Labelled) => {
  const container = connectDocker().getContainer(inputs.name);
  const found = await container.inspect().catch(orGone);
  if (belongsToSite(found?.Config.Labels, inputs)) await endContainer(container);
});

/** The same for the network. Docker removes none that is in use. */
export const removeUnrecordedNetwork = beforeCreate(async (inputs: Labelled) => {
  const network = connectDocker().getNetwork(inputs.name);
  const found = await network.inspect().catch(orGone);
  if (!found || !belongsToSite(found.Labels, inputs)) return;
  await endListed({ network: [inputs.name], label: [`${LAB_LABEL}=${found.Labels![LAB_LABEL]}`] });
  await network.remove();
});

interface ImageInputs {
  imageName: string;
  build: { context: string; dockerfile: string; platform: string; args?: Record<string, string> };
}

/**
 * For an image that is in the state already, so that Pulumi creates it only after `--replace`. The provider always builds from
 * Docker's cache, and would return the same image. This build renews the cache, with current base images and packages.
 */
export const rebuildWithoutCache = beforeCreate(async ({ imageName, build }: ImageInputs) => {
  const { context, dockerfile, platform, args } = build;
  const warn = (message: string) => void pulumi.log.warn(message);
  const options = { name: imageName, platform, args, isFresh: true, warn };
  await buildImage({ folder: context, dockerfile }, options);
});

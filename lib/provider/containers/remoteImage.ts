import type { RemoteImageArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import { connectDocker } from "../../engine/connect";
import { runDocker } from "../../engine/dockerCli";
import { hasImage, isImageId } from "../../engine/image";
import type { ResourceType } from "../resourceType";
import { compareInputs } from "./inputs";

type Inputs = Unwrap<RemoteImageArgs>;

/**
 * Pulls an image if the engine does not have it, with the credentials of Docker's CLI.
 *
 * @returns whether the image was pulled
 */
export async function pullMissing(image: Inputs, signal?: AbortSignal): Promise<boolean> {
  const { name, platform, pullTriggers } = image;
  const isLocal = isImageId(name) || (await hasImage(connectDocker(), name));
  if (isLocal && !pullTriggers) return false;
  await runDocker(["pull", ...(platform ? [`--platform=${platform}`] : []), name], { signal });
  return true;
}

/** An image from a registry, or an image that the engine already has. */
export const remoteImage: ResourceType<Inputs> = {
  ...compareInputs<Inputs>(
    { name: {}, platform: {}, pullTriggers: {}, keepLocally: {}, forceRemove: {} },
    (property) => (/^(name|platform)$/.test(property) ? "replace" : "update"),
  ),

  async apply(inputs, { signal }, last) {
    const wasPulled = await pullMissing(inputs, signal);
    const { Id, RepoDigests } = await connectDocker().getImage(inputs.name).inspect();
    return {
      id: Id + inputs.name,
      imageId: Id,
      repoDigest: RepoDigests?.[0] ?? "",
      // An image that the engine already had is kept, because other containers may use it.
      keepLocally: inputs.keepLocally ?? last?.keepLocally ?? !wasPulled,
    };
  },

  async read({ name }) {
    await connectDocker().getImage(name).inspect();
    return {};
  },

  async delete({ name, keepLocally, forceRemove }) {
    if (!keepLocally) await connectDocker().getImage(name).remove({ force: forceRemove });
  },
};

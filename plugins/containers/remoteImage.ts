import type { RemoteImageArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import { connectDocker } from "../../lib/engine/connect";
import { runDocker } from "../../lib/engine/dockerCli";
import { hasImage, isImageId } from "../../lib/engine/image";
import type { ResourceType } from "../resourceType";
import { compareInputs } from "./inputs";

type Inputs = Unwrap<RemoteImageArgs>;

/** Gets an image from its registry, with the logins of Docker's CLI, if the engine does not have it. @returns whether it did that */
export async function pullMissing(image: Inputs, signal?: AbortSignal): Promise<boolean> {
  const { name, platform, pullTriggers } = image;
  const isLocal = isImageId(name) || (await hasImage(connectDocker(), name));
  if (isLocal && !pullTriggers) return false;
  await runDocker(["pull", ...(platform ? [`--platform=${platform}`] : []), name], { signal });
  return true;
}

/** An image of a registry, or one that the engine has already. */
export const remoteImage: ResourceType<Inputs> = {
  ...compareInputs<Inputs>(
    { name: {}, platform: {}, pullTriggers: {}, keepLocally: {}, forceRemove: {} },
    (property) => (/^(name|platform)$/.test(property) ? "replace" : "update"),
  ),

  async apply(inputs, { signal }, last) {
    const isNew = await pullMissing(inputs, signal);
    const { Id, RepoDigests } = await connectDocker().getImage(inputs.name).inspect();
    return {
      id: Id + inputs.name,
      imageId: Id,
      repoDigest: RepoDigests?.[0] ?? "",
      // An image that was there before stays, because others can use it.
      keepLocally: inputs.keepLocally ?? last?.keepLocally ?? !isNew,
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

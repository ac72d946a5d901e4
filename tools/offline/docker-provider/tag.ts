import type { TagArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import { connectDocker } from "../../../lib/engine/connect";
import { runDocker } from "../../../lib/engine/dockerCli";
import type { ResourceType } from "../../../lib/provider/resourceType";
import { compareInputs } from "../../../lib/provider/containers/inputs";

type Inputs = Unwrap<TagArgs>;

/** Another name for an image. */
export const tag: ResourceType<Inputs, { sourceImageId: string }> = {
  ...compareInputs<Inputs>({ sourceImage: {}, targetImage: {}, tagTriggers: {} }),

  async apply({ sourceImage, targetImage }, { signal }) {
    await runDocker(["tag", sourceImage, targetImage], { signal });
    const { Id } = await connectDocker().getImage(sourceImage).inspect();
    return { id: `${sourceImage}.${targetImage}`, sourceImageId: Id };
  },

  // No `read` and no `delete`: the official provider also leaves the tag in place.
};

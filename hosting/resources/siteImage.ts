import { isImageId } from "../../lib/engine/image";
import { pullMissing } from "../../lib/provider/containers/remoteImage";
import { diffParts } from "../../lib/provider/diff";
import { isUnknown, type ResourceType } from "../../lib/provider/resourceType";
import { readLocalImageId } from "../compose/outdated";

export interface SiteImageInputs {
  /** Name or id. */
  name: string;
  /** Added by the plugin, because a name may have moved to another image. Absent if the engine lacks the image. */
  imageId?: string;
}

/** The application's image, if the user's Pulumi program provides it. */
export const siteImage: ResourceType<SiteImageInputs, { imageId: string }> = {
  async check({ name }) {
    if (isUnknown(name)) return { name };
    const imageId = await readLocalImageId(name);
    if (imageId === undefined && isImageId(name)) {
      throw new Error(
        `image: got ${name}, expected a name, or the id of an image that the engine has. If a docker.Image of this program ` +
          "has built it, build it again: pulumi up --replace '**Image::NAME', with the name of that resource",
      );
    }
    return { name, imageId };
  },

  diff: (last, news) => diffParts(["name", "imageId"], last, news),

  async apply({ name }, { signal }) {
    await pullMissing({ name }, signal);
    return { imageId: (await readLocalImageId(name))! };
  },

  // No `delete`: other stacks and containers can use the image.
};

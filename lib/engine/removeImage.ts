/** Removes images from the connected engine. */
import { connectDocker, ignoreNotFound } from "./connect";
import { removeUnlessInUse, type Removal } from "./remove";

/** Removes a tag, or an image by its id. The engine keeps an image that a container uses. */
export const removeImage = (reference: string): Promise<Removal> =>
  removeUnlessInUse(connectDocker().getImage(reference));

/** Removes an image unless it has a tag. Versions kept for a rollback, also by other sites, always have one. */
export async function removeIfUntagged(id: string): Promise<Removal> {
  const image = await connectDocker().getImage(id).inspect().catch(ignoreNotFound);
  if (!image) return "missing";
  return image.RepoTags?.length ? "in use" : removeImage(id);
}

/** Removes a tag even if a container runs its image, which then stays on the engine. A missing tag is no error. */
export async function forceRemoveTag(tag: string): Promise<void> {
  await connectDocker().getImage(tag).remove({ force: true }).catch(ignoreNotFound);
}

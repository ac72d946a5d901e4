/** Tags and removes images on the engine. Nothing is forced, so the engine keeps every image that a container uses. */
import { readLocalImageId } from "../../hosting/compose/outdated";
import { connectDocker, isNotFound, ignoreNotFound } from "../../lib/engine/connect";
import { runDocker } from "../../lib/engine/dockerCli";

export const tagImage = (id: string, name: string) => runDocker(["tag", id, name]);

/** Removes a tag, or an image by its id. Returns false if the image is in use or already gone. */
export async function removeImage(reference: string): Promise<boolean> {
  try {
    await connectDocker().getImage(reference).remove();
    return true;
  } catch (error) {
    if (isNotFound(error) || (error as { statusCode?: number }).statusCode === 409) return false;
    throw error;
  }
}

/**
 * Removes the given images unless they have a tag. Versions kept for a rollback, also by other sites, always have one.
 *
 * @param names the images in the compose file, which are kept: an image that is pinned by digest has no tag
 * @returns how many were removed
 */
export async function removeUntagged(ids: Iterable<string>, names: string[]): Promise<number> {
  const needed = await Promise.all(names.map(readLocalImageId));
  let count = 0;
  for (const id of ids) {
    const image = await connectDocker().getImage(id).inspect().catch(ignoreNotFound);
    if (!image || image.RepoTags?.length || needed.includes(image.Id)) continue;
    if (await removeImage(id)) count++;
  }
  return count;
}

/**
 * Older versions tag an image `refused` after any error, so that tag says nothing about the image, and nodes try it
 * again. Left in place, the tag would keep the image on the disk forever.
 *
 * @param id the newest image with this name. On any other image, the tag may belong to somebody else
 */
export async function removeOldRefusal(image: string, id: string, names: string[]): Promise<void> {
  const tag = `${image.replace(/:[^/:]*$/, "")}:refused`;
  if (!names.includes(tag) && (await readLocalImageId(tag)) === id) await removeImage(tag);
}

/** Tags and removes images on the engine. Nothing here uses force, so the engine keeps every image that a container has. */
import { readId } from "../../hosting/compose/outdated";
import { connectDocker, isNotFound, orGone } from "../../lib/engine/connect";
import { runDocker } from "../../lib/engine/dockerCli";

export const tagImage = (id: string, name: string) => runDocker(["tag", id, name]);

/** Removes a tag, or an image by its id. @returns false if it is in use or already gone */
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
 * Removes those of the images that have no tag. The versions for a rollback have one, also those of other sites.
 *
 * @param names of the images in the compose file. An image that is named by its digest has no tag
 * @returns how many were removed
 */
export async function removeUntagged(ids: Iterable<string>, names: string[]): Promise<number> {
  const needed = await Promise.all(names.map(readId));
  let count = 0;
  for (const id of ids) {
    const image = await connectDocker().getImage(id).inspect().catch(orGone);
    if (!image || image.RepoTags?.length || needed.includes(image.Id)) continue;
    if (await removeImage(id)) count++;
  }
  return count;
}

/**
 * Released versions gave an image the tag `refused` after any error, so this tag says nothing about the image, and nodes try
 * it. The tag would keep the image on the disk for ever.
 *
 * @param id of the newest image with this name. On another image, the tag can be somebody else's
 */
export async function removeOldRefusal(image: string, id: string, names: string[]): Promise<void> {
  const tag = `${image.replace(/:[^/:]*$/, "")}:refused`;
  if (!names.includes(tag) && (await readId(tag)) === id) await removeImage(tag);
}

/** Tags and removes images on the engine. Nothing is forced, so the engine keeps every image that a container uses. */
import { readLocalImageId } from "../../hosting/compose/outdated";
import { removeIfUntagged, removeImage } from "../../lib/engine/removeImage";

/**
 * Removes the given images unless they have a tag.
 *
 * @param names the images in the compose file, which are kept: an image that is pinned by digest has no tag
 * @returns how many were removed
 */
export async function removeUntagged(ids: Iterable<string>, names: string[]): Promise<number> {
  const needed = await Promise.all(names.map(readLocalImageId));
  let count = 0;
  for (const id of ids) {
    if (needed.includes(await readLocalImageId(id))) continue;
    if ((await removeIfUntagged(id)) === "removed") count++;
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

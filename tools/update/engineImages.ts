/** Removes images on the engine. Nothing is forced, so the engine keeps every image that a container uses. */
import { readLocalImageId } from "../../hosting/compose/outdated";
import { removeIfUntagged } from "../../lib/engine/removeImage";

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

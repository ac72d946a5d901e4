import { connectDocker } from "../../lib/engine/connect";
import { hasImage, tagImage } from "../../lib/engine/image";
import { forceRemoveTag, removeIfUntagged, removeImage } from "../../lib/engine/removeImage";
import { imageNames, parseImageName } from "../../lib/plan/topology";
import { diffParts } from "../../lib/provider/diff";
import type { ResourceType } from "../../lib/provider/resourceType";
import { imagesOf, type Version } from "../../lib/settings/version";
import {
  addVersion,
  currentVersionOf,
  listVersions,
  type RecordedRelease,
} from "../../lib/state/versions";
import { listMarks } from "../imageMarks";

/**
 * The version of the application that serves, recorded at the end of each successful update. The record also holds the
 * earlier versions to which `npx scaling-lab rollback` returns.
 */
export interface ReleaseInputs extends Pick<
  RecordedRelease,
  "image" | "__settings" | "__imageName"
> {
  /** Ids of the images that the site has built. */
  __built?: string[];
}

type History = Omit<RecordedRelease, keyof ReleaseInputs>;

/** Tag suffixes of the kept versions, newest first, as in `lab-webapp:dev.previous`. No more versions are kept. */
const TAG_SUFFIXES = ["current", "previous", "previous2", "previous3", "previous4", "previous5"];

export const release: ResourceType<ReleaseInputs, History> = {
  diff: (last, news) => diffParts(["image", "__settings", "__built"], last, news),
  bookkeeping: { inputs: ["image"], action: "record the version for a rollback" },

  async apply(news, _context, last) {
    const kept = await retainVersions(addVersion(currentVersionOf(news), listVersions(last)), news);
    const [, __previous, ...__older] = kept;
    if (!news.__imageName) return { __previous, __older };

    const tags = listTags(news.__imageName, kept);
    await removeTags(listRecordedTags(last).filter((tag) => !tags.includes(tag)));
    if (last?.__imageName) await followStackRename(last.__imageName, news.__imageName);

    const built = new Set([...(last?.__images ?? []), ...(news.__built ?? [])]);
    const needed = new Set([...kept.flatMap(listImages), ...(news.__built ?? [])]);
    for (const id of built) {
      if (!needed.has(id) && (await removeIfUntagged(id)) !== "in use") built.delete(id);
    }
    return { __previous, __older, __images: [...built] };
  },

  delete: (last) => removeTags(listRecordedTags(last)),
};

const listImages = (version: Version) => Object.values(imagesOf(version));

/**
 * Such as `lab-webapp:dev.previous`, or `lab-webapp:dev.previous.api` for a service.
 *
 * @param age 0 for the current version
 */
const tagOf = (imageName: string, age: number, service: string) =>
  [imageName, TAG_SUFFIXES[age], ...(service ? [service] : [])].join(".");

const listTags = (imageName: string, versions: Version[]): string[] =>
  versions.flatMap((version, age) =>
    Object.keys(imagesOf(version)).map((service) => tagOf(imageName, age, service)),
  );

/** The tags that the site has given its versions. A similar tag can belong to another stack, or to the user. */
export const listRecordedTags = (last?: RecordedRelease): string[] =>
  last?.__imageName ? listTags(last.__imageName, listVersions(last)) : [];

/** After `pulumi stack rename`, moves the marks to the new name, and removes the tags that no command would find again. */
async function followStackRename(lastName: string, name: string): Promise<void> {
  const last = parseImageName(lastName);
  if (lastName === name || last.namePrefix !== parseImageName(name).namePrefix) return;
  const marks = await listMarks(last);
  for (const mark of marks) await tagImage(mark, mark.replace(lastName, name));
  for (const tag of [...marks, ...Object.values(imageNames(last))]) await forceRemoveTag(tag);
}

async function removeTags(tags: string[]): Promise<void> {
  for (const tag of tags) await removeImage(tag);
}

/**
 * Tags the images of the newest versions, because `docker image prune` removes untagged images.
 *
 * @returns the versions that are kept
 */
async function retainVersions(
  versions: Version[],
  { __imageName }: ReleaseInputs,
): Promise<Version[]> {
  if (!__imageName) return versions.slice(0, TAG_SUFFIXES.length);
  const kept: Version[] = [];
  for (const version of versions) {
    if (kept.length === TAG_SUFFIXES.length) break;
    const images = Object.entries(imagesOf(version));
    // The user may have removed an image. The version's other images then get no tag, as the state would not record it.
    const exists = await Promise.all(images.map(([, image]) => hasImage(connectDocker(), image)));
    if (!exists.every(Boolean)) continue;
    for (const [service, image] of images) {
      await tagImage(image, tagOf(__imageName, kept.length, service));
    }
    kept.push(version);
  }
  return kept;
}

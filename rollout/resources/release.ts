import { connectDocker } from "../../lib/engine/connect";
import { hasImage, tagImage } from "../../lib/engine/image";
import { forceRemoveTag, removeIfUntagged, removeImage } from "../../lib/engine/removeImage";
import { imageNames, parseImageName } from "../../lib/plan/topology";
import { diffParts } from "../../lib/provider/diff";
import type { ResourceType } from "../../lib/provider/resourceType";
import { imagesOf, listChanged, type Version } from "../../lib/settings/version";
import type { Commit, Commits } from "../../lib/state/commits";
import {
  addVersion,
  currentVersionOf,
  listVersions,
  releasedImagesOf,
  type OutsideImage,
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
  /** What this update changes outside of the images; absent if there is nothing. */
  __changes?: OutsideImage;
  /** The built images, each with the commit that is checked out now. This is not compared with the last update. */
  __checkedOut?: { image: string; commit: Commit }[];
}

type History = Omit<RecordedRelease, keyof ReleaseInputs>;

/** Tag suffixes of the kept versions, newest first, as in `lab-webapp:dev.previous`. No more versions are kept. */
const TAG_SUFFIXES = ["current", "previous", "previous2", "previous3", "previous4", "previous5"];

export const release: ResourceType<ReleaseInputs, History> = {
  diff: (last, news) => diffParts(["image", "__settings", "__built"], last, news),
  triggers: ["__changes"],
  bookkeeping: { inputs: ["image"], action: "record the version for a rollback" },

  async apply(news, _context, last) {
    const versions = addVersion(currentVersionOf(news), listVersions(last));
    const newest = versions.slice(0, TAG_SUFFIXES.length);
    const kept = news.__imageName ? await retainVersions(newest, news.__imageName) : newest;
    const [, __previous, ...__older] = kept;
    const __commits = recordCommits(kept, news, last);
    if (!news.__imageName) return { __previous, __older, __commits };

    const tags = listTags(news.__imageName, kept);
    await removeTags(listRecordedTags(last).filter((tag) => !tags.includes(tag)));
    if (last?.__imageName) await followStackRename(last.__imageName, news.__imageName);

    const built = new Set([...(last?.__images ?? []), ...(news.__built ?? [])]);
    const needed = new Set([...kept.flatMap(listImages), ...(news.__built ?? [])]);
    for (const id of built) {
      if (!needed.has(id) && (await removeIfUntagged(id)) !== "in use") built.delete(id);
    }
    return {
      __previous,
      __older,
      __commits,
      __images: [...built],
      __outsideImage: findOutsideImage(news, last),
    };
  },

  delete: (last) => removeTags(listRecordedTags(last)),
};

/** An edit of mounted source changes the image too, but the nodes do not run that copy. */
function findOutsideImage(news: ReleaseInputs, last?: RecordedRelease): OutsideImage | undefined {
  if (news.__changes?.kind === "mounted source") return news.__changes;
  const hasNewImage = listChanged(releasedImagesOf(last), releasedImagesOf(news)).length > 0;
  return hasNewImage ? undefined : (news.__changes ?? last?.__outsideImage);
}

/** An image that the last release already had keeps its commit, or stays without one. */
function recordCommits(
  kept: Version[],
  { __built: built = [], __checkedOut: checkedOut = [] }: ReleaseInputs,
  last?: ReleaseInputs & History,
): Commits | undefined {
  const unchanged = [...Object.values(releasedImagesOf(last)), ...(last?.__built ?? [])];
  const commits = { ...last?.__commits };
  for (const { commit, image } of checkedOut) {
    if (!unchanged.includes(image)) commits[image] = commit;
  }
  const needed = [...kept.flatMap(listImages), ...built];
  const entries = Object.entries(commits).filter(([image]) => needed.includes(image));
  return entries.length > 0 ? Object.fromEntries(entries) : undefined;
}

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
 * Tags the images of the versions, because `docker image prune` removes untagged images.
 *
 * @returns the versions that are kept. One whose image the user has removed stays while an older one is complete, or a
 *   rollback would skip it silently.
 */
async function retainVersions(versions: Version[], imageName: string): Promise<Version[]> {
  const lost = new Set<string>();
  for (const image of versions.flatMap(listImages)) {
    if (!(await hasImage(connectDocker(), image))) lost.add(image);
  }
  const isComplete = (version: Version) => !listImages(version).some((image) => lost.has(image));
  const kept = versions.slice(0, versions.findLastIndex(isComplete) + 1);

  const unused: string[] = [];
  for (const [age, version] of kept.entries()) {
    for (const [service, image] of Object.entries(imagesOf(version))) {
      const tag = tagOf(imageName, age, service);
      if (lost.has(image)) unused.push(tag);
      else await tagImage(image, tag);
    }
  }
  // Such a tag can still be on the image of an older version, which has its new tag only now.
  await removeTags(unused);
  return kept;
}

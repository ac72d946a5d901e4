import { connectDocker } from "../../lib/engine/connect";
import { hasImage } from "../../lib/engine/image";
import { removeIfUntagged, removeImage } from "../../lib/engine/removeImage";
import { imagesOf, listChanged, type Version } from "../../lib/settings/version";
import type { ResourceType } from "../../lib/provider/resourceType";
import { diffParts } from "../../lib/provider/diff";

/**
 * The version of the application that serves, recorded at the end of each successful update. The record also holds the
 * earlier versions to which `npx scaling-lab rollback` returns.
 */
export interface ReleaseInputs {
  /** Image of the nodes. */
  image: string;
  __settings: Omit<Version, "image">;
  /** Absent on a Swarm, where the registry keeps all versions. On a single engine, each version needs a tag. */
  __imageName?: string;
  /** Ids of the images that the site has built. */
  __built?: string[];
}

interface History {
  __previous?: Version;
  /** The versions before `__previous`, newest first. */
  __older?: Version[];
  /** Ids of all images that the site has built and not removed. */
  __images?: string[];
}

/** Tag suffixes of the kept versions, newest first, as in `lab-webapp:dev.previous`. No more versions are kept. */
const TAG_SUFFIXES = ["current", "previous", "previous2", "previous3", "previous4", "previous5"];

export const listEarlierVersions = ({ __previous, __older = [] }: History): Version[] =>
  __previous ? [__previous, ...__older] : [];

export const release: ResourceType<ReleaseInputs, History> = {
  diff: (last, news) => diffParts(["image", "__settings", "__built"], last, news),
  bookkeeping: { inputs: ["image"], action: "record the version for a rollback" },

  async apply(news, _context, last) {
    const kept = await retainVersions(listVersions(news, last), news);
    const [, __previous, ...__older] = kept;
    if (!news.__imageName) return { __previous, __older };

    const tags = listTags(news.__imageName, kept);
    await removeTags(listRecordedTags(last).filter((tag) => !tags.includes(tag)));

    const built = new Set([...(last?.__images ?? []), ...(news.__built ?? [])]);
    const needed = new Set([...kept.flatMap(listImages), ...(news.__built ?? [])]);
    for (const id of built) {
      if (!needed.has(id) && (await removeIfUntagged(id)) !== "in use") built.delete(id);
    }
    return { __previous, __older, __images: [...built] };
  },

  delete: (last) => removeTags(listRecordedTags(last)),
};

type ReleaseState = Pick<ReleaseInputs, "image" | "__settings" | "__imageName"> & History;

const listRecorded = (last: ReleaseState): Version[] => [
  { ...last.__settings, image: last.image },
  ...listEarlierVersions(last),
];

const listImages = (version: Version) => Object.values(imagesOf(version));

/** Puts the versions older than `current` first, so that a second rollback does not restore the one just abandoned. */
function orderFrom(current: Version, versions: Version[]): Version[] {
  const isSame = (version: Version) =>
    listChanged(imagesOf(current), imagesOf(version)).length === 0;
  const index = versions.findIndex(isSame);
  return index < 0 ? versions : [...versions.slice(index + 1), ...versions.slice(0, index)];
}

/** The current version, then the earlier ones in rollback order. Each keeps only the services that nodes still run. */
function listVersions(news: ReleaseInputs, last?: ReleaseInputs & History): Version[] {
  const current = { ...news.__settings, image: news.image };
  const before = last ? listRecorded(last) : [];
  const versions: Version[] = [current];
  for (const { services = {}, ...version } of orderFrom(current, before)) {
    const active = Object.entries(services).filter(([name]) => current.services?.[name]);
    const limited = {
      ...version,
      ...(active.length > 0 && { services: Object.fromEntries(active) }),
    };
    const isNew = versions.every(
      (version) => listChanged(imagesOf(version), imagesOf(limited)).length > 0,
    );
    if (isNew) versions.push(limited);
  }
  return versions;
}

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
export const listRecordedTags = (last?: ReleaseState): string[] =>
  last?.__imageName ? listTags(last.__imageName, listRecorded(last)) : [];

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
      const [repo, tag] = tagOf(__imageName, kept.length, service).split(":");
      await connectDocker().getImage(image).tag({ repo, tag });
    }
    kept.push(version);
  }
  return kept;
}

import type * as pulumi from "@pulumi/pulumi";
import { connectDocker, isNotFound } from "../lib/engine/connect";
import { hasImage } from "../lib/engine/image";
import { imagesOf, listChanged, type Version } from "../lib/settings/version";
import type { ResourceType } from "../plugins/resourceType";
import { diffParts } from "../plugins/diff";

/**
 * The version of the application that serves, recorded at the end of each successful update. The record also has the earlier
 * versions to which `npx scaling-lab rollback` returns.
 */
export interface ReleaseInputs {
  /** Image of the nodes. */
  image: pulumi.Input<string>;
  __settings: pulumi.Input<Omit<Version, "image">>;
  /** Absent on a Swarm. A registry keeps all versions. On the engine, each version needs a name. */
  __imageName?: string;
  /** Ids of the images that the site has built. */
  __built?: pulumi.Input<string>[];
}

type Inputs = pulumi.Unwrap<ReleaseInputs>;

interface Earlier {
  __previous?: Version;
  /** Those before it, the newest first. */
  __older?: Version[];
  /** Ids of all images that the site has built and not removed. */
  __images?: string[];
}

/** How many versions are kept, and the ends of their names, the newest first, such as `lab-webapp:dev.previous`. */
const VERSION_NAMES = ["current", "previous", ...[2, 3, 4, 5].map((i) => `previous${i}`)];

export const listEarlier = ({ __previous, __older = [] }: Earlier): Version[] =>
  __previous ? [__previous, ...__older] : [];

export const release: ResourceType<Inputs, Earlier> = {
  diff: (last, news) => diffParts(["image", "__settings", "__built"], last, news),

  async apply(news, _context, last) {
    const kept = await keep(listVersions(news, last), news);
    const [, __previous, ...__older] = kept;
    if (!news.__imageName) return { __previous, __older };

    const tags = listTags(news.__imageName, kept);
    await removeTags(listRecordedTags(last).filter((tag) => !tags.includes(tag)));

    const built = new Set([...(last?.__images ?? []), ...(news.__built ?? [])]);
    const needed = new Set([...kept.flatMap(listImages), ...(news.__built ?? [])]);
    for (const id of built) if (!needed.has(id) && (await removeUnnamed(id))) built.delete(id);
    return { __previous, __older, __images: [...built] };
  },

  delete: (last) => removeTags(listRecordedTags(last)),
};

type Recorded = Pick<Inputs, "image" | "__settings" | "__imageName"> & Earlier;

const listRecorded = (last: Recorded): Version[] => [
  { ...last.__settings, image: last.image },
  ...listEarlier(last),
];

const listImages = (version: Version) => Object.values(imagesOf(version));

/** Puts the versions before the current one first. The next rollback must not bring back the one that the user has left. */
export function orderFrom(current: Version, versions: Version[]): Version[] {
  const isSame = (it: Version) => listChanged(imagesOf(current), imagesOf(it)).length === 0;
  const at = versions.findIndex(isSame);
  return at < 0 ? versions : [...versions.slice(at + 1), ...versions.slice(0, at)];
}

/** The versions that have served, the next one for a rollback first, with the services that nodes run now. */
function listVersions(news: Inputs, last?: Inputs & Earlier): Version[] {
  const current = { ...news.__settings, image: news.image };
  const before = last ? listRecorded(last) : [];
  const versions: Version[] = [current];
  for (const { services = {}, ...version } of orderFrom(current, before)) {
    const own = Object.entries(services).filter(([name]) => current.services?.[name]);
    const limited = { ...version, ...(own.length > 0 && { services: Object.fromEntries(own) }) };
    const isNew = versions.every(
      (version) => listChanged(imagesOf(version), imagesOf(limited)).length > 0,
    );
    if (isNew) versions.push(limited);
  }
  return versions;
}

/** Such as `lab-webapp:dev.previous`, and `lab-webapp:dev.previous.api` for a service. @param age 0 for the current version */
const tagOf = (imageName: string, age: number, service: string) =>
  [imageName, VERSION_NAMES[age], ...(service ? [service] : [])].join(".");

const listTags = (imageName: string, versions: Version[]): string[] =>
  versions.flatMap((version, age) =>
    Object.keys(imagesOf(version)).map((service) => tagOf(imageName, age, service)),
  );

/** The tags that the site has given its versions. A similar tag on the engine can be of another stack, or of a person. */
export const listRecordedTags = (last?: Recorded): string[] =>
  last?.__imageName ? listTags(last.__imageName, listRecorded(last)) : [];

async function removeTags(tags: string[]): Promise<void> {
  for (const tag of tags) await connectDocker().getImage(tag).remove().catch(unlessNeeded);
}

/** Gives the images names, because `docker image prune` removes those without one. @returns the versions that are there */
async function keep(versions: Version[], { __imageName }: Inputs): Promise<Version[]> {
  if (!__imageName) return versions.slice(0, VERSION_NAMES.length);
  const kept: Version[] = [];
  for (const version of versions) {
    if (kept.length === VERSION_NAMES.length) break;
    const images = Object.entries(imagesOf(version));
    // A person may have removed an image. The others of its version get no tag, because the state would not record it.
    const present = await Promise.all(images.map(([, image]) => hasImage(connectDocker(), image)));
    if (!present.every(Boolean)) continue;
    for (const [service, image] of images) {
      const [repo, tag] = tagOf(__imageName, kept.length, service).split(":");
      await connectDocker().getImage(image).tag({ repo, tag });
    }
    kept.push(version);
  }
  return kept;
}

/** Removes an image, unless a person has named it or a container uses it. @returns whether it is gone */
async function removeUnnamed(id: string): Promise<boolean> {
  const image = connectDocker().getImage(id);
  try {
    const { RepoTags: names } = await image.inspect();
    if (names.length > 0) return false;
    await image.remove();
  } catch (error) {
    unlessNeeded(error as Error);
    return isNotFound(error);
  }
  return true;
}

/** The image is gone, or in use. */
function unlessNeeded(error: Error): undefined {
  const isInUse = (error as { statusCode?: number }).statusCode === 409;
  if (!isNotFound(error) && !isInUse) throw error;
}

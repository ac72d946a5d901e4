/** The versions of the application that the resource `Release` records. */
import { imagesOf, listChanged, type ImagesByService, type Version } from "../settings/version";
import type { Commits } from "./commits";

/** The changes of a release that an earlier image would not undo. */
export interface OutsideImage {
  kind: "variables" | "mounted source";
  /** Such as `web.environment`, or the paths of files. */
  names: string[];
}

export interface RecordedRelease {
  /** Image of the nodes. */
  image: string;
  __settings: Omit<Version, "image">;
  /** Absent on a Swarm, where the registry keeps all versions. On a single engine, each version needs a tag. */
  __imageName?: string;
  __previous?: Version;
  /** The versions before `__previous`, newest first. */
  __older?: Version[];
  /** Ids of all images that the site has built and not removed. */
  __images?: string[];
  /** Set if the last release consisted of such changes. Older states never have it. */
  __outsideImage?: OutsideImage;
  /** For the images that were built in a git repository. They are no part of a version, so a commit causes no update. */
  __commits?: Commits;
}

export const currentVersionOf = ({ image, __settings }: RecordedRelease): Version => ({
  ...__settings,
  image,
});

/** The images that served after the last successful update. */
export const releasedImagesOf = (release?: RecordedRelease): ImagesByService =>
  release ? imagesOf(currentVersionOf(release)) : {};

export const listEarlierVersions = ({
  __previous,
  __older = [],
}: Partial<RecordedRelease> = {}): Version[] => (__previous ? [__previous, ...__older] : []);

/** The current version, and then the earlier ones in rollback order. */
export const listVersions = (release?: RecordedRelease): Version[] =>
  release ? [currentVersionOf(release), ...listEarlierVersions(release)] : [];

/** The same list after `current` has been deployed. No two of its versions have the same images. */
export function addVersion(current: Version, recorded: Version[]): Version[] {
  // After a rollback, the abandoned versions go to the end, so that a second rollback goes further back.
  const restoredAt = recorded.findIndex((version) => hasSameImages(current, version));
  const abandoned = restoredAt < 0 ? [] : recorded.slice(0, restoredAt);
  const older = recorded.slice(restoredAt + 1);

  const versions = [current];
  for (const version of [...older, ...abandoned]) {
    const candidate = withoutRemovedRoutes(version, current);
    if (!versions.some((kept) => hasSameImages(kept, candidate))) versions.push(candidate);
  }
  return versions;
}

const hasSameImages = (a: Version, b: Version) =>
  listChanged(imagesOf(a), imagesOf(b)).length === 0;

/** A rollback cannot restore a service that no longer runs as nodes. */
function withoutRemovedRoutes({ services = {}, ...version }: Version, current: Version): Version {
  const routed = Object.entries(services).filter(([name]) => current.services?.[name]);
  return routed.length > 0 ? { ...version, services: Object.fromEntries(routed) } : version;
}

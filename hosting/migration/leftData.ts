/** Finds data that only an original container has, so that the nodes would start without it. */
import type { IncomingMessage } from "node:http";
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { ignoreRefusal } from "../../lib/engine/errors";
import { findLostMount } from "../../lib/engine/mounts";
import { isScratch } from "../../lib/engine/scratchVolumes";
import { isWithin } from "../checks/mountedFiles";
import { listAnonymousVolumes } from "../compose/anonymousVolumes";
import type { ProjectVolumes, VolumeNames } from "../compose/volumeRecord";

/** Folders and files that typically hold user data. */
const USER_DATA_PATH = /^.*?\/(attachments|files|media|uploads?)(?=\/.)|^.*\.(db|sqlite3?)$/i;

/** Python writes compiled files beside the sources, also in packages with such names. */
const LIBRARY_PATH = /\/((site|dist)-packages|__pycache__)(\/|$)/;

/** A line of `docker diff`. */
interface FileChange {
  Path: string;
  Kind: number;
}

const DELETED = 2;

/** A folder or a database in a container's writable layer. */
export interface LayerData {
  path: string;
  /** Whether SQLite keeps the latest rows in a second file beside it. */
  hasWriteAheadLog: boolean;
}

/**
 * The changed paths that look like user data, by the folder or database to which they belong.
 *
 * @param mounted mount points, which Docker itself creates in the layer
 */
function groupUserData(changes: FileChange[], mounted: string[]): Map<string, string[]> {
  const groups = new Map<string, string[]>();
  for (const { Kind, Path } of changes) {
    const place = USER_DATA_PATH.exec(Path)?.[0];
    if (!place || Kind === DELETED || isScratch(Path) || LIBRARY_PATH.test(Path)) continue;
    if (mounted.some((mount) => isWithin(Path, mount))) continue;
    if (!groups.has(place)) groups.set(place, []);
    groups.get(place)!.push(Path);
  }
  return groups;
}

export async function findLayerData(info: Docker.ContainerInfo): Promise<LayerData[]> {
  const container = connectDocker().getContainer(info.Id);
  const response: unknown = await container.changes().catch(ignoreNotFound);
  // If there are no changes, the engine responds with `null`, which dockerode returns as raw bytes.
  const changes = Array.isArray(response) ? (response as FileChange[]) : [];
  const mounted = info.Mounts.map(({ Destination }) => Destination);
  // To look at a file, Docker mounts the volumes, and would create a moved folder again.
  const mayLook = findLostMount(info) === undefined;
  const found: LayerData[] = [];
  for (const [path, changed] of groupUserData(changes, mounted)) {
    // In doubt, there is data.
    if (mayLook && (await hasFile(container, changed).catch(ignoreRefusal)) === false) continue;
    found.push({ path, hasWriteAheadLog: changes.some(({ Path }) => Path === `${path}-wal`) });
  }
  return found;
}

/** Go's `os.ModeDir` and `os.ModeSymlink`. */
const NO_FILE = 0x88000000;

/** Many applications create empty folders for their uploads, or links to a volume, when they start. */
async function hasFile(container: Docker.Container, paths: string[]): Promise<boolean> {
  // Deep paths are the most likely to be files.
  for (const path of paths.toSorted((a, b) => b.length - a.length)) {
    const response = (await container.infoArchive({ path }).catch(ignoreNotFound)) as
      IncomingMessage | undefined;
    if (!response) continue;
    const header = response.resume().headers["x-docker-container-path-stat"] as string;
    const { mode } = JSON.parse(Buffer.from(header, "base64").toString()) as { mode: number };
    if ((mode & NO_FILE) === 0) return true;
  }
  return false;
}

/** The anonymous volumes of a container, except those that the site takes over. */
export function listLeftVolumes(
  container: Docker.ContainerInfo,
  volumes: Pick<ProjectVolumes, "anonymous">,
  takenOver: string[],
): VolumeNames {
  const all = Object.entries(listAnonymousVolumes(container, volumes));
  return Object.fromEntries(all.filter(([, name]) => !takenOver.includes(name)));
}

/** The files of the balancer's image that haproxy.cfg can name, such as an error page or a Lua script. */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { listEntries, type Entry } from "../engine/buildFiles";
import { STRAY } from "../engine/strayFiles";
import { listChangedFiles } from "../state/fileSources";
import type { StackState } from "../state/stackState";

const IMAGE = "images/ha";
export const ROOTFS = `${IMAGE}/rootfs`;

const folder = join(__dirname, "../..", IMAGE);
const SOURCES = { name: IMAGE, folder, dockerfile: join(folder, "Dockerfile"), ignored: STRAY };

export interface BalancerFiles {
  /** The files in `rootfs`, each with its absolute path in the container. */
  current: Entry[];
  /** The paths that were added, edited or removed since the last update. */
  changed: string[];
  /** Whether a build may complete or provide one of the files, so that `rootfs` does not show the result. */
  dependOnBuild: boolean;
}

export function readBalancerFiles({ fileSources = {} }: StackState): BalancerFiles {
  const entries = [...listEntries({ ...SOURCES, folder: join(folder, "rootfs") }, "/", STRAY)];
  const sources = listChangedFiles(fileSources, [SOURCES]);
  const changed = sources
    .filter((file) => file.startsWith(ROOTFS))
    .map((file) => file.slice(ROOTFS.length));
  const dockerfile = readFileSync(SOURCES.dockerfile, "utf8");
  const isBuilt = (path: string) =>
    matchPath(path).test(`${dockerfile}\n`) || existsSync(join(folder, "../base/rootfs", path));
  const paths = [...changed, ...entries.map(({ path }) => path)];
  // A symbolic link gets no copy, because its target can be anywhere in the image.
  const hasChangedLink = entries.some(
    ({ path, stats }) => !stats.isFile() && changed.includes(path),
  );
  const dependOnBuild =
    sources.includes(`${IMAGE}/Dockerfile`) || hasChangedLink || paths.some(isBuilt);
  return { current: entries.filter(({ stats }) => stats.isFile()), changed, dependOnBuild };
}

/** Matches a whole path: as a word, or as an argument such as in `map(/etc/hosts.map)`. */
export function matchPath(path: string): RegExp {
  const pattern = path.replace(/[^\w /]/g, "\\$&").replaceAll(" ", "\\\\? ");
  return new RegExp(`(?<=[\\s(,@"'])${pattern}(?=[\\s),:#"'])`, "g");
}

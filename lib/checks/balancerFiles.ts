/** The files of the balancer's image that haproxy.cfg can name, such as an error page or a Lua script. */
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
  /** The paths that the running balancer has, and the next one lacks. */
  removed: string[];
}

export function readBalancerFiles({ fileSources = {} }: StackState): BalancerFiles {
  const entries = [...listEntries({ ...SOURCES, folder: join(folder, "rootfs") }, "/", STRAY)];
  const sources = listChangedFiles(fileSources, [SOURCES]);
  const changed = sources
    .filter((file) => file.startsWith(ROOTFS))
    .map((file) => file.slice(ROOTFS.length));
  const exists = (path: string) => entries.some((entry) => `${entry.path}/`.startsWith(`${path}/`));
  // An edited Dockerfile may create a file that was in `rootfs` before.
  const removed = sources.includes(`${IMAGE}/Dockerfile`)
    ? []
    : changed.filter((path) => !exists(path));
  return { current: entries.filter(({ stats }) => stats.isFile()), changed, removed };
}

/** Matches a path in haproxy.cfg: as a word, or as an argument such as in `map(/etc/hosts.map)`. */
export function matchPath(path: string): RegExp {
  const pattern = path.replace(/[^\w /]/g, "\\$&").replaceAll(" ", "\\\\? ");
  return new RegExp(`(?<=[\\s(,@"'])${pattern}(?=[\\s),#"'])`, "g");
}

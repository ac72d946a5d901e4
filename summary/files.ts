/** Digests of the files from which a site's images are built. A Docker provider records only one for a whole build. */
import { existsSync, readlinkSync } from "node:fs";
import { join, sep } from "node:path";
import { digestFile, listEntries, type Entry } from "../lib/engine/buildFiles";
import type { BuildFiles, Ignored } from "../lib/engine/dockerignore";
import { digestValue, listDifferentKeys } from "./sources";

export interface SourceFolder extends BuildFiles {
  /** How a summary names the folder; by default `folder`. */
  name?: string;
  /** By default, what Docker ignores. */
  ignored?: Ignored;
  /** 0 gives the whole folder one digest. */
  maxDepth?: number;
}

export interface FolderDigests {
  /** Number of path segments in the keys. Deeper files count for their folder. */
  depth: number;
  digests: Record<string, string>;
}

/** By the name of each folder. */
export type FileSources = Record<string, FolderDigests>;

/** Pulumi writes its whole state after each step, so a large folder gets digests of its subfolders. */
const MAX_DIGESTS = 500;
const MAX_DEPTH = 8;

const nameOf = ({ folder, name = folder }: SourceFolder) => name;

export function readFileSources(folders: SourceFolder[]): FileSources {
  const sources: FileSources = {};
  // Services often share a build context, which is read only once.
  const byName = new Map(folders.map((folder) => [nameOf(folder), folder]));
  for (const [name, folder] of byName) {
    const files = digestEachFile(folder);
    let depth = folder.maxDepth ?? MAX_DEPTH;
    let digests = groupByFolder(files, depth);
    while (Object.keys(digests).length > MAX_DIGESTS) {
      depth -= 1;
      digests = groupByFolder(files, depth);
    }
    sources[name] = { depth, digests };
  }
  return sources;
}

/** Paths of the files that were edited, added or removed. A folder that `last` lacks has none. */
export function listChangedFiles(last: FileSources, folders: SourceFolder[]): string[] {
  const paths: string[] = [];
  for (const folder of folders) {
    const name = nameOf(folder);
    if (!Object.hasOwn(last, name)) continue;
    const { depth, digests } = last[name];
    const current = groupByFolder(digestEachFile(folder), depth);
    for (const path of listDifferentKeys(digests, current)) paths.push(join(name, path));
  }
  return [...new Set(paths)];
}

function digestEachFile(folder: SourceFolder): Map<string, string> {
  const files = new Map<string, string>();
  try {
    for (const entry of listEntries(folder, "", folder.ignored)) {
      files.set(entry.path, digestEntry(entry));
    }
    // Docker reads a Dockerfile even if it is ignored, or outside of the folder.
    const { dockerfile } = folder;
    const isListed = [...files.keys()].some(
      (path) => join(folder.folder, path) === join(dockerfile),
    );
    if (!isListed && existsSync(dockerfile)) {
      files.set("Dockerfile", digestFile(dockerfile).toString("hex"));
    }
  } catch (error) {
    // The provider reports a file that a build cannot read. Without a build, as in a rollback, it must stop nothing.
    if (!(error as NodeJS.ErrnoException).syscall) throw error;
  }
  return files;
}

function digestEntry({ source, stats }: Entry): string {
  if (stats.isSymbolicLink()) return readlinkSync(source);
  return stats.isFile() ? `${digestFile(source).toString("hex")} ${stats.mode}` : "";
}

function groupByFolder(files: Map<string, string>, depth: number): Record<string, string> {
  const groups = new Map<string, string[]>();
  for (const [path, digest] of files) {
    const key = path.split(sep).slice(0, depth).join(sep);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)!.push(path, digest);
  }
  return Object.fromEntries([...groups].map(([key, parts]) => [key, digestValue(parts)]));
}

/** Digests of the files from which a site's images are built. A Docker provider records only one for a whole build. */
import { existsSync, readlinkSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { digestFile, listEntries, type Entry } from "../engine/buildFiles";
import { keyOfContext, readIgnored, type BuildFiles, type Ignored } from "../engine/dockerignore";
import { digestValue, listDifferentKeys } from "./digests";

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

/** By name. Services often share a build context, each with its own Dockerfile and ignore file. */
const groupByName = (folders: SourceFolder[]) =>
  Map.groupBy(folders, ({ folder, name = folder }) => name);

export function readFileSources(folders: SourceFolder[]): FileSources {
  const sources: FileSources = {};
  for (const [name, builds] of groupByName(folders)) {
    const files = digestEachFile(builds);
    let depth = builds[0].maxDepth ?? MAX_DEPTH;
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
  for (const [name, builds] of groupByName(folders)) {
    if (!Object.hasOwn(last, name)) continue;
    const { depth, digests } = last[name];
    const current = groupByFolder(digestEachFile(builds), depth);
    for (const path of listDifferentKeys(digests, current)) paths.push(join(name, path));
  }
  return [...new Set(paths)];
}

/** The files that any of the builds of one context uses. Each is read once. */
function digestEachFile(builds: SourceFolder[]): Map<string, string> {
  const files = new Map<string, string>();
  try {
    const listed = new Set<string>();
    for (const build of builds) {
      const { ignored = readIgnored(build) } = build;
      const key = keyOfContext(build, ignored);
      if (listed.has(key)) continue;
      listed.add(key);
      for (const entry of listEntries(build, "", ignored)) {
        if (!files.has(entry.path)) files.set(entry.path, digestEntry(entry));
      }
    }
    // Docker reads a Dockerfile even if it is ignored, or outside of the folder.
    for (const { folder, dockerfile } of builds) {
      const path = relative(folder, dockerfile);
      if (files.has(path) || !existsSync(dockerfile)) continue;
      files.set(path, digestFile(dockerfile).toString("hex"));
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

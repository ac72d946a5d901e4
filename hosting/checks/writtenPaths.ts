/**
 * Finds folders and SQLite files that a service writes to at run time, and that are also part of a build context. Each
 * upload or row would count as a new version of the application.
 */
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { ifAccessible } from "../../lib/engine/errors";
import { listSharedMounts } from "../compose/sharedData";
import { parseDockerfile, readDockerfile } from "../../lib/engine/dockerfile";
import { findIgnoreFile, readIgnored, type BuildFiles } from "../../lib/engine/dockerignore";
import { isStray } from "../../lib/engine/strayFiles";
import { listContexts, type Sources } from "../compose/buildContexts";
import { isWithin } from "./mountedFiles";
import { findSqliteFiles, isSqliteFile } from "./sqliteFiles";
import type { DeclaredLab } from "../../lib/checks/host";

export interface WrittenPath {
  /** Name of the service that mounts it. */
  service: string;
  kind: "folder" | "database";
  /** Relative to the build context. */
  path: string;
  files: BuildFiles;
}

/** Skips what the Dockerfile copies by name. */
export function listWrittenPaths(app: Sources): WrittenPath[] {
  const mounts = listWritableMounts(app);
  const written = new Map<string, WrittenPath>();
  const searched = new Set<string>();
  for (const files of listContexts(app)) {
    for (const { service, source } of mounts) {
      // Services often share a build and a mount. Each path is listed once, with the first of them.
      const search = `${findIgnoreFile(files)} ${source}`;
      if (searched.has(search)) continue;
      searched.add(search);
      for (const { kind, path } of findWritten(source, files)) {
        if (readIgnored(files).has(path) || isCopied(path, files)) continue;
        const key = join(findIgnoreFile(files), path);
        if (!written.has(key)) written.set(key, { service, kind, path, files });
      }
    }
  }
  return [...written.values()];
}

const listWritableMounts = (app: Sources) =>
  Object.entries(app.compose?.model.services ?? {}).flatMap(([service, definition]) =>
    listSharedMounts(definition)
      .filter(({ type }) => type === "bind")
      .map(({ source }) => ({ service, source })),
  );

/**
 * The data that a mount has in a build context. A mounted file other than a database is configuration, whose edit should
 * cause a release. In mounted source code, only the databases count that git does not track.
 */
function findWritten(source: string, files: BuildFiles): Pick<WrittenPath, "kind" | "path">[] {
  const context = resolve(files.folder);
  const coversContext = isWithin(context, source);
  if (!coversContext && !isWithin(source, context)) return [];
  const mounted = coversContext ? "" : relative(context, source);
  if (!isFolder(source)) return isSqliteFile(source) ? [{ kind: "database", path: mounted }] : [];
  if (!coversContext && !hasTrackedFiles(source)) return [{ kind: "folder", path: mounted }];
  return findSqliteFiles(files, mounted)
    .filter((path) => !isTracked(join(context, path)))
    .map((path) => ({ kind: "database", path }));
}

/** A missing path counts as a folder, because Docker creates one there. */
const isFolder = (path: string) => !existsSync(path) || statSync(path).isDirectory();

/** Whether a build would fail without a path, because a line such as `COPY uploads /uploads` names it. */
function isCopied(path: string, { dockerfile }: BuildFiles): boolean {
  const { instructions } = parseDockerfile(readDockerfile(dockerfile));
  const copies = instructions.filter(({ name }) => name === "COPY" || name === "ADD");
  const names = copies.flatMap(({ words }) => words);
  return names.some((name) => `${name.replace(/^\.?\//, "")}/`.startsWith(`${path}/`));
}

const git = (folder: string, ...args: string[]) =>
  spawnSync("git", args, { cwd: folder, encoding: "utf8" });

export const isTracked = (file: string): boolean =>
  git(dirname(file), "ls-files", "--error-unmatch", basename(file)).status === 0;

/** Whether git tracks a file in a folder, apart from placeholders such as `.gitkeep`. */
export function hasTrackedFiles(folder: string): boolean {
  const names = existsSync(folder) ? (git(folder, "ls-files").stdout ?? "").split("\n") : [];
  return names.some((name) => /^[^.]/.test(basename(name)) && !isStray(name));
}

/** Whether a path certainly is no source: an untracked database, or a folder that is empty or whose new files git ignores. */
export function isData({ kind, path, files }: WrittenPath): boolean {
  if (kind === "database") return !isTracked(join(files.folder, path));
  const folder = join(files.folder, path);
  // The folder may not exist yet, or belong to the user of a container, such as a database.
  const names = ifAccessible(() => readdirSync(folder)) ?? [];
  if (names.every((name) => name.startsWith(".") || isStray(name))) return true;
  return git(folder, "check-ignore", "--quiet", "new-file").status === 0;
}

/** The lines that exclude a path from the image. SQLite adds `-wal`, `-shm` and `-journal` to a database's name. */
export const listIgnoreLines = ({ kind, path }: WrittenPath): string[] =>
  kind === "database" ? [path, `${path}-*`] : [path];

function formatWarning(written: WrittenPath): string {
  const { service, kind, path, files } = written;
  const advice =
    kind === "database"
      ? "each write replaces all nodes; if the image does not need this database, add these two lines"
      : "each new file there replaces all nodes; if the image does not need these files, add this line";
  const lines = listIgnoreLines(written).join(" and ");
  return `app: ${service} writes to ${path}, which is also in the image, so ${advice} to ${findIgnoreFile(files)}: ${lines}`;
}

export const listWrittenPathWarnings = ({ topology }: Pick<DeclaredLab, "topology">): string[] =>
  listWrittenPaths(topology.app).map(formatWarning);

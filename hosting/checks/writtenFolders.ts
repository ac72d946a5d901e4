/**
 * Finds folders that a service writes to at run time, such as uploads, and that are also part of a build context. Each
 * change in such a folder would count as a new version of the application.
 */
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, statSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { ifAccessible } from "../../lib/engine/errors";
import { listSharedMounts } from "../compose/sharedData";
import { parseDockerfile, readDockerfile } from "../../lib/engine/dockerfile";
import { findIgnoreFile, readIgnored, type BuildFiles } from "../../lib/engine/dockerignore";
import { isStray } from "../../lib/engine/strayFiles";
import { listContexts, type Sources } from "../compose/buildContexts";
import type { DeclaredLab } from "../../lib/checks/host";

export interface WrittenFolder {
  /** Name of the service that mounts the folder. */
  service: string;
  /** Relative to the build context. */
  path: string;
  files: BuildFiles;
}

/** Skips folders that git tracks, which hold source files, and folders that the Dockerfile copies by name. */
export function listWrittenFolders(app: Sources): WrittenFolder[] {
  const mounts = listMountedFolders(app);
  const folders = new Map<string, WrittenFolder>();
  for (const files of listContexts(app)) {
    for (const { service, source } of mounts) {
      const path = relative(files.folder, source);
      if (path === "" || path.startsWith("..") || readIgnored(files).has(path)) continue;
      if (isCopied(path, files) || isTracked(join(files.folder, path))) continue;
      // Several services can mount the same folder. It is listed once, with the first of them.
      const key = join(findIgnoreFile(files), path);
      if (!folders.has(key)) folders.set(key, { service, path, files });
    }
  }
  return [...folders.values()];
}

interface MountedFolder {
  service: string;
  source: string;
}

function listMountedFolders(app: Sources): MountedFolder[] {
  const mounts: MountedFolder[] = [];
  for (const [service, definition] of Object.entries(app.compose?.model.services ?? {})) {
    for (const { type, source } of listSharedMounts(definition)) {
      if (type === "bind" && isFolder(source)) mounts.push({ service, source });
    }
  }
  return mounts;
}

/** A missing path counts as a folder, because Docker creates one there. */
const isFolder = (path: string) => !existsSync(path) || statSync(path).isDirectory();

/** Whether a build would fail without a folder, because a line such as `COPY uploads /uploads` names it. */
function isCopied(path: string, { dockerfile }: BuildFiles): boolean {
  const { instructions } = parseDockerfile(readDockerfile(dockerfile));
  const copies = instructions.filter(({ name }) => name === "COPY" || name === "ADD");
  const names = copies.flatMap(({ words }) => words);
  return names.some((name) => `${name.replace(/^\.?\//, "")}/`.startsWith(`${path}/`));
}

const git = (folder: string, ...args: string[]) =>
  spawnSync("git", args, { cwd: folder, encoding: "utf8" });

/** Whether git tracks a file in a folder, apart from placeholders such as `.gitkeep`. */
function isTracked(folder: string): boolean {
  const names = existsSync(folder) ? (git(folder, "ls-files").stdout ?? "").split("\n") : [];
  return names.some((name) => /^[^.]/.test(basename(name)) && !isStray(name));
}

/** Whether a folder certainly has no source files: it is empty, or git ignores new files in it. */
export function isDataFolder({ path, files }: WrittenFolder): boolean {
  const folder = join(files.folder, path);
  // The folder may not exist yet, or belong to the user of a container, such as a database.
  const names = ifAccessible(() => readdirSync(folder)) ?? [];
  if (names.every((name) => name.startsWith(".") || isStray(name))) return true;
  return git(folder, "check-ignore", "--quiet", "new-file").status === 0;
}

/** Warns about each such folder, and names the line that excludes it from the image. */
export const listWrittenFolderWarnings = ({
  topology: { app },
}: Pick<DeclaredLab, "topology">): string[] =>
  listWrittenFolders(app).map(
    ({ service, path, files }) =>
      `app: ${service} writes to ${path}, which is also in the image, so each new file there replaces all nodes; ` +
      `if the image does not need these files, add this line to ${findIgnoreFile(files)}: ${path}`,
  );

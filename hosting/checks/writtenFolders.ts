/**
 * Folders of the project that a service changes while it runs, such as the visitors' uploads, and that are also in an image.
 * Each change there would be a new version of the application.
 */
import { spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { basename, join, relative } from "node:path";
import { listShared } from "../compose/sharedData";
import { decodeText } from "../../lib/text/decodeText";
import { findIgnoreFile, readIgnored, type BuildFiles } from "../../lib/engine/dockerignore";
import { isStray } from "../../lib/engine/strayFiles";
import { listContexts, type Sources } from "../compose/buildContexts";
import type { DeclaredLab } from "../../lib/checks/host";

export interface WrittenFolder {
  /** Name of the service that mounts it. */
  service: string;
  /** In the build context. */
  path: string;
  files: BuildFiles;
}

/** Lists these folders. If git has their files, people write them. If the Dockerfile names a folder, the image needs it. */
export function listWritten(app: Sources): WrittenFolder[] {
  const mounts = Object.entries(app.compose?.model.services ?? {}).flatMap(([service, it]) =>
    listShared(it)
      .filter(({ type, source }) => type === "bind" && isFolder(source))
      .map(({ source }) => ({ service, source })),
  );
  const found = listContexts(app).flatMap((files) =>
    mounts
      .map(({ service, source }) => ({ service, path: relative(files.folder, source), files }))
      .filter(({ path }) => path !== "" && !path.startsWith(".."))
      .filter(({ path }) => !readIgnored(files).has(path))
      .filter(({ path }) => !isCopied(path, files) && !isTracked(join(files.folder, path))),
  );
  const keyOf = ({ path, files }: WrittenFolder) => join(findIgnoreFile(files), path);
  return [...new Map(found.reverse().map((it) => [keyOf(it), it])).values()].reverse();
}

/** Docker creates a missing folder. */
const isFolder = (path: string) => !existsSync(path) || statSync(path).isDirectory();

/** Whether a build would fail without a folder, because a line such as `COPY uploads /uploads` names it. */
function isCopied(path: string, { dockerfile }: BuildFiles): boolean {
  const text = existsSync(dockerfile) ? decodeText(readFileSync(dockerfile)) : "";
  const lines = text.replace(/\\\r?\n/g, " ").matchAll(/^[ \t]*(?:COPY|ADD)[ \t]+(.+)$/gim);
  const names = [...lines].flatMap(([, words]) => words.split(/[\s",[\]]+/));
  return names.some((name) => `${name.replace(/^\.?\//, "")}/`.startsWith(`${path}/`));
}

const git = (folder: string, ...args: string[]) =>
  spawnSync("git", args, { cwd: folder, encoding: "utf8" });

/** Whether git has a file of a folder, apart from those that only keep the folder, such as `.gitkeep`. */
function isTracked(folder: string): boolean {
  const names = existsSync(folder) ? (git(folder, "ls-files").stdout ?? "").split("\n") : [];
  return names.some((name) => /^[^.]/.test(basename(name)) && !isStray(name));
}

/** Whether a folder certainly has no source files: it is empty, or git ignores new files in it. */
export function isData({ path, files }: WrittenFolder): boolean {
  const folder = join(files.folder, path);
  try {
    if (readdirSync(folder).every((name) => name.startsWith(".") || isStray(name))) return true;
  } catch {
    // It does not exist yet, or it belongs to the user of a container, such as a database.
    return true;
  }
  return git(folder, "check-ignore", "--quiet", "new-file").status === 0;
}

/** Warns about them, with the line that keeps them out of the image. */
export const mentionWritten = ({ topology: { app } }: Pick<DeclaredLab, "topology">): string[] =>
  listWritten(app).map(
    ({ service, path, files }) =>
      `app: ${service} writes to ${path}, which is also in the image, so each new file there replaces all nodes; ` +
      `if the image does not need these files, add this line to ${findIgnoreFile(files)}: ${path}`,
  );

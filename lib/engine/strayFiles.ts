/** Files that file managers and editors leave in the folders that they open. Such files are not part of a project. */
import { readdirSync, readFileSync, rmSync, type Dirent } from "node:fs";
import { join, sep } from "node:path";
import type { Ignored } from "./dockerignore";
import { ignoreInaccessible } from "./errors";

/** From Finder, archives created on a Mac, Windows Explorer, and downloads that Windows copies into WSL. */
const DESKTOP_FILES = [".DS_Store", "._*", "Thumbs.db", "desktop.ini", "*:Zone.Identifier"];

/** Settings, swap files, backups and lock files. Unlike desktop files, these can contain someone's work. */
const EDITOR_FILES = [".idea", ".vscode", "*.swp", "*.swo", "*~", "#*#", ".#*"];

/** Name patterns, in the syntax of ignore files. */
export const STRAY_FILES = [...DESKTOP_FILES, ...EDITOR_FILES];

function toRegExp(patterns: string[]): RegExp {
  const text = patterns.join("|").replaceAll(".", "\\.").replaceAll("*", ".*");
  return new RegExp(`^(${text})$`);
}

const DESKTOP_NAME = toRegExp(DESKTOP_FILES);
const STRAY_NAME = toRegExp(STRAY_FILES);

/** Whether a file holds only metadata about other files, and none of their content. */
export const isDesktopFile = (name: string): boolean => DESKTOP_NAME.test(name);

/** @param path relative to the folder being checked, because its parent folders can have any name */
export const isStray = (path: string): boolean =>
  path.split(sep).some((name) => STRAY_NAME.test(name));

/** Stray files as the ignore rules of a build context. */
export const STRAY: Ignored = { key: "stray", has: isStray, hasExceptions: () => false };

/** The first bytes of the files `._NAME` that macOS writes. */
const APPLE_DOUBLE = "00051607";

/** Recursively removes desktop files from a folder that only programs write to. */
export function removeDesktopFiles(folder: string): void {
  try {
    for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
      if (entry.isFile() && isDesktopFile(entry.name) && !isLookalike(entry)) {
        rmSync(join(entry.parentPath, entry.name), { force: true });
      }
    }
  } catch (error) {
    // The folder does not exist yet, or belongs to another user. The program that needs it reports the problem.
    ignoreInaccessible(error);
  }
}

/** Whether a file is only named like an AppleDouble file. A stack's name can also begin with `._`. */
const isLookalike = ({ parentPath, name }: Dirent) =>
  name.startsWith("._") &&
  readFileSync(join(parentPath, name)).toString("hex", 0, 4) !== APPLE_DOUBLE;

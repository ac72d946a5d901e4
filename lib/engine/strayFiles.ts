/** Files that desktops and editors leave in the folders that they open. They are no part of a project. */
import { readdirSync, readFileSync, rmSync, type Dirent } from "node:fs";
import { join, sep } from "node:path";

/** From the Finder, from archives made on a Mac, from the Explorer, and from downloads that Windows copies into WSL. */
const OF_DESKTOPS = [".DS_Store", "._*", "Thumbs.db", "desktop.ini", "*:Zone.Identifier"];

/** Settings, swap files, backups and locks. They can contain a person's work. */
const OF_EDITORS = [".idea", ".vscode", "*.swp", "*.swo", "*~", "#*#", ".#*"];

/** The names, with the wildcards of ignore files. */
export const STRAY_FILES = [...OF_DESKTOPS, ...OF_EDITORS];

function toRegExp(patterns: string[]): RegExp {
  const text = patterns.join("|").replaceAll(".", "\\.").replaceAll("*", ".*");
  return new RegExp(`^(${text})$`);
}

const DESKTOP_NAME = toRegExp(OF_DESKTOPS);
const STRAY_NAME = toRegExp(STRAY_FILES);

/** Whether a file only describes other files, so that it has none of their content. */
export const isDesktopFile = (name: string): boolean => DESKTOP_NAME.test(name);

/** @param path relative to the folder in question, because the folders above it can have any name */
export const isStray = (path: string): boolean =>
  path.split(sep).some((name) => STRAY_NAME.test(name));

/** The first bytes of the files `._NAME` that macOS writes. */
const APPLE_DOUBLE = "00051607";

/** Removes the files of desktops from a folder that only programs write, and from those in it. */
export function removeDesktopFiles(folder: string): void {
  try {
    for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
      if (entry.isFile() && isDesktopFile(entry.name) && !isNamesake(entry)) {
        rmSync(join(entry.parentPath, entry.name), { force: true });
      }
    }
  } catch {
    // The folder does not exist yet, or belongs to another user. The program that needs it says what helps.
  }
}

/** A stack can also have a name that begins with `._`. */
const isNamesake = ({ parentPath, name }: Dirent) =>
  name.startsWith("._") &&
  readFileSync(join(parentPath, name)).toString("hex", 0, 4) !== APPLE_DOUBLE;

/** Recognizes SQLite databases among the files of a project. */
import { closeSync, globSync, openSync, readSync, statSync, type Dirent } from "node:fs";
import { basename, join, matchesGlob, relative, resolve } from "node:path";
import { readIgnored, type BuildFiles } from "../../lib/engine/dockerignore";
import { ifAccessible } from "../../lib/engine/errors";

const NAMES = "**/*.{db,sqlite,sqlite3}";
const HEADER = Buffer.from("SQLite format 3\0");

function readHeader(path: string): Buffer {
  const header = Buffer.alloc(HEADER.length);
  const file = openSync(path, "r");
  try {
    return header.subarray(0, readSync(file, header));
  } finally {
    closeSync(file);
  }
}

/** A database is empty before its first table, and may be readable only for a container's user. Then its name decides. */
export function isSqliteFile(path: string): boolean {
  if (!ifAccessible(() => statSync(path).isFile())) return false;
  const header = ifAccessible(() => readHeader(path));
  return header?.length ? header.equals(HEADER) : matchesGlob(basename(path), NAMES);
}

/** The databases with a usual name in a folder of a build context. Both are relative to the context. */
export function findSqliteFiles(files: BuildFiles, folder: string): string[] {
  const ignored = readIgnored(files);
  const pathOf = ({ parentPath, name }: Dirent) => relative(files.folder, join(parentPath, name));
  const entries = globSync(NAMES, {
    cwd: resolve(files.folder, folder),
    withFileTypes: true,
    exclude: (entry) => pathOf(entry) !== "" && ignored.has(pathOf(entry)),
  });
  return entries.map(pathOf).filter((path) => isSqliteFile(join(files.folder, path)));
}

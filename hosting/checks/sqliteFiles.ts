/** Recognizes SQLite databases among the files of a project. */
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { listEntries } from "../../lib/engine/buildFiles";
import type { BuildFiles } from "../../lib/engine/dockerignore";
import { ifAccessible } from "../../lib/engine/errors";

const USUAL_NAME = /\.(db|sqlite3?)$/;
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
  return header?.length ? header.equals(HEADER) : USUAL_NAME.test(path);
}

/** The databases with a usual name in a folder of a build context. Both are relative to the context. */
export function findSqliteFiles(files: BuildFiles, folder: string): string[] {
  // The build reports a folder that it cannot read.
  const entries = ifAccessible(() => [...listEntries(files, folder)]) ?? [];
  return entries
    .filter(({ path, source }) => USUAL_NAME.test(path) && isSqliteFile(source))
    .map(({ path }) => path);
}

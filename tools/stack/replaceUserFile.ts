import { chmodSync, chownSync, existsSync, realpathSync, renameSync } from "node:fs";
import { rmSync, statSync, writeFileSync } from "node:fs";

/**
 * Replaces a user's file atomically, so that a full disk or a killed process leaves it intact. Preserves symbolic
 * links, mode and owner.
 */
export function replaceUserFile(path: string, content: string | Buffer): void {
  if (!existsSync(path)) return writeFileSync(path, content);
  const file = realpathSync(path);
  const { gid, mode, uid } = statSync(file);
  const temporary = `${file}.${process.pid}`;
  try {
    writeFileSync(temporary, content, { flush: true, mode });
    chownSync(temporary, uid, gid);
    chmodSync(temporary, mode);
    renameSync(temporary, file);
  } catch (error) {
    rmSync(temporary, { force: true });
    // Falls back to writing in place if the file is writable, but it or its folder belongs to another user.
    if (!["EACCES", "EPERM"].includes((error as NodeJS.ErrnoException).code!)) throw error;
    writeFileSync(file, content);
  }
}

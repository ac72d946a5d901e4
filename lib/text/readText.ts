/** Reads the files that users save. Bytes that are invalid, such as Latin-1 in a comment, only garble their own characters. */
import { readFileSync } from "node:fs";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";

export const NUL_PROBLEM = "got NUL characters, as UTF-16 has them; save the file as UTF-8";

/** A file whose text would be misread. */
export class EncodingError extends Error {
  constructor(file: string) {
    super(`${file}: ${NUL_PROBLEM}`);
  }
}

/** A byte order mark decides the encoding, as Windows programs write one. Otherwise it is UTF-8. @throws EncodingError */
export function readText(file: string): string {
  const text = legacyHookDecode(readFileSync(file));
  if (text.includes("\0")) throw new EncodingError(file);
  return text;
}

/**
 * Reads a file as Docker does, which skips the byte order mark of UTF-8, and knows no UTF-16. A rollback has to work with any
 * such file, so only `listUnreadableFiles` refuses one.
 */
export const readDockerText = (file: string): string =>
  new TextDecoder().decode(readFileSync(file));

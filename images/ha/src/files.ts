import { readFileSync } from "node:fs";
import { rename, rm, writeFile } from "node:fs/promises";

/**
 * Returns the text of a file, or undefined if it does not exist. Reads synchronously, because the files are small and
 * the configurator reads one for each node in each run.
 */
export async function readFileIfExists(path: string): Promise<string | undefined> {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}

/**
 * Writes the text to a temporary file beside the target, for {@link writeFileAtomically} or a check.
 *
 * @param mode permissions; a file with a secret must not be readable by others
 */
export async function writeCandidate(path: string, text: string, mode = 0o644): Promise<string> {
  const candidate = `${path}.candidate`;
  try {
    await writeFile(candidate, text, { mode, flush: true });
  } catch (error) {
    // On a full disk, an incomplete file would take space that other files need.
    await rm(candidate, { force: true });
    throw new Error(`${path} can't be written: ${(error as Error).message}`, { cause: error });
  }
  return candidate;
}

/** Replaces a file atomically. Readers get either the old text or the new text, even after a crash. */
export async function writeFileAtomically(
  path: string,
  text: string,
  mode?: number,
): Promise<void> {
  await rename(await writeCandidate(path, text, mode), path);
}

/** Replaces a file if its text differs, and returns whether it did. */
export async function writeChanged(path: string, text: string, mode?: number): Promise<boolean> {
  if ((await readFileIfExists(path)) === text) return false;
  await writeFileAtomically(path, text, mode);
  return true;
}

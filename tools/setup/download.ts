/** Downloads for which the machine has a fallback. */
import { mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cache } from "../../lib/engine/cache";
import { Interruption } from "../../lib/engine/spawnAsync";

/** Without a network, an attempt takes 10 s. After a failure, commands skip the download for an hour. */
const RETRY_AFTER_MS = 60 * 60 * 1000;

const failureFileOf = (name: string) => join(cache, `${name}.failed`);

export function hasFailedRecently(name: string): boolean {
  const failedAt = statSync(failureFileOf(name), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  return Date.now() < failedAt + RETRY_AFTER_MS;
}

/** Runs a download. If it fails, a file in the cache records when and why. */
export async function tryDownload(name: string, download: () => Promise<unknown>): Promise<void> {
  try {
    await download();
  } catch (error) {
    if (error instanceof Interruption) throw error;
    mkdirSync(cache, { recursive: true });
    writeFileSync(failureFileOf(name), (error as Error).message);
  }
}

/** Keeps the log of a site's last rejected version, which Docker deletes with its containers. */
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type Docker from "dockerode";
import { cache } from "../../lib/engine/cache";
import { ignoreNotFound } from "../../lib/engine/connect";
import { readTimedLines } from "../../lib/engine/logs";

/** The recovery of the rollout waits for the logs. */
const READ_WITHIN_MS = 10_000;

/** The file is outside of the project, so that no image contains it and no web server serves it. */
export const rejectedLogOf = (labId: string): string => join(cache, "rejected", `${labId}.log`);

/**
 * @param containers by node name
 * @returns the file; undefined if the containers have logged nothing
 */
export async function saveRejectedLog(
  labId: string,
  containers: Record<string, Docker.Container>,
): Promise<string | undefined> {
  const abortSignal = AbortSignal.timeout(READ_WITHIN_MS);
  const lines: string[] = [];
  for (const [name, container] of Object.entries(containers)) {
    const collect = (line: string) => lines.push(`${name}  ${line}\n`);
    await readTimedLines(container, { abortSignal }, collect).catch(ignoreNotFound);
  }
  const file = rejectedLogOf(labId);
  await mkdir(dirname(file), { recursive: true });
  // An application can log secrets.
  await writeFile(file, lines.join(""), { mode: 0o600 });
  return lines.length > 0 ? file : undefined;
}

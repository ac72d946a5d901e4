/** Looks into the files of an image, which needs no program in it. */
import { createHash } from "node:crypto";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { extract, type Header } from "tar-stream";
import { connectDocker, ignoreNotFound } from "./connect";
import { removeContainer } from "./remove";

/** Answers by image and path. The nodes of a service all ask the same. */
const answers = new Map<string, Promise<boolean>>();

/**
 * Whether an image has anything at a path besides an empty folder.
 *
 * @param image an id
 * @throws Error if the engine does not have the image
 */
export function hasFilesAt(image: string, path: string): Promise<boolean> {
  const key = `${image} ${path}`;
  if (!answers.has(key)) answers.set(key, readPath(image, path, hasContent).then(Boolean));
  return answers.get(key)!;
}

/** The digests of the selected files below a path of an image. Each name begins with the last part of that path. */
export async function digestFilesAt(
  image: string,
  path: string,
  select: (file: Header) => boolean,
) {
  const digests = new Map<string, string>();
  await readPath(image, path, async (archive) => {
    const entries = extract();
    archive.on("error", (error) => entries.destroy(error)).pipe(entries);
    for await (const entry of entries) {
      const { header } = entry;
      if (header.type !== "file" || !select(header)) {
        entry.resume();
        continue;
      }
      const hash = createHash("sha256").setEncoding("hex");
      await pipeline(entry, hash);
      digests.set(header.name, hash.read() as string);
    }
  });
  return digests;
}

/** Only a container has files that the engine hands out. This one never starts. @returns undefined if the path is missing */
async function readPath<T>(image: string, path: string, read: (archive: Readable) => Promise<T>) {
  const container = await connectDocker().createContainer({
    Image: image,
    Entrypoint: ["true"],
    HostConfig: { NetworkMode: "none" },
  });
  try {
    const archive = await container.getArchive({ path }).catch(ignoreNotFound);
    return archive && (await read(archive as Readable));
  } finally {
    await removeContainer(container);
  }
}

/** The first entry is the path itself. Stops at the second one, because packages can fill gigabytes. */
function hasContent(archive: Readable): Promise<boolean> {
  const entries = extract();
  const answer = new Promise<boolean>((resolve, reject) => {
    let isFirst = true;
    entries.on("entry", ({ type }, _content, next) => {
      if (!isFirst || type !== "directory") return resolve(true);
      isFirst = false;
      next();
    });
    entries.on("finish", () => resolve(false));
    entries.on("error", reject);
    archive.on("error", reject);
  });
  archive.pipe(entries);
  return answer.finally(() => archive.destroy());
}

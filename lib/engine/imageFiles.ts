/** Looks into the files of an image, which needs no program in it. */
import type { Readable } from "node:stream";
import { extract } from "tar-stream";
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
  if (!answers.has(key)) answers.set(key, inspectPath(image, path));
  return answers.get(key)!;
}

/** Only a container has files that the engine hands out. This one never starts. */
async function inspectPath(image: string, path: string): Promise<boolean> {
  const container = await connectDocker().createContainer({
    Image: image,
    Entrypoint: ["true"],
    HostConfig: { NetworkMode: "none" },
  });
  try {
    const archive = await container.getArchive({ path }).catch(ignoreNotFound);
    return archive !== undefined && (await hasContent(archive as Readable));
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

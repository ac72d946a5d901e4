/** Refuses a version whose code would never run, because it lies in a `VOLUME`, which Docker fills only once. */
import { posix } from "node:path";
import type { Header } from "tar-stream";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { hasImage } from "../../lib/engine/image";
import { digestFilesAt } from "../../lib/engine/imageFiles";
import { formatShortList } from "../../lib/text/formatList";
import { listImageVolumes, toMountPath } from "../compose/anonymousVolumes";

export interface NextVersion {
  image: string;
  /** Name of the first node's container, whose image has filled its volumes. */
  node: string;
  /** The paths of the volumes that the next node takes over. */
  paths: string[];
}

/** Other files, such as a database or settings, are the first content of the volume, which the application then owns. */
const CODE = /\.([cm]?[jt]s|css|html?|php|py|rb|pl|sh|jar|war|dll|wasm)$/;

/** A compiled program has no extension. Files from Windows are all executable, and `chmod 777` is common for data. */
const isProgram = ({ mode = 0, name }: Header) =>
  !posix.basename(name).includes(".") && (mode & 0o111) !== 0 && (mode & 0o002) === 0;

const isCode = (file: Header) => CODE.test(file.name) || isProgram(file);

/** @throws Error that names the files */
export async function refuseHiddenCode({ image, node, paths }: NextVersion): Promise<void> {
  const docker = connectDocker();
  const current = await docker.getContainer(node).inspect().catch(ignoreNotFound);
  if (!current || current.Image === image || !(await hasImage(docker, current.Image))) return;
  const declared = (await listImageVolumes({}, image)).map(toMountPath);
  for (const { Destination: path } of current.Mounts) {
    if (!paths.includes(path) || !declared.includes(path)) continue;
    const after = await digestFilesAt(image, path, isCode);
    if (after.size === 0) continue;
    const before = await digestFilesAt(current.Image, path, isCode);
    // A file that only the new image has can be an upload from the build context, or one that the volume has kept.
    const changed = [...after.keys()].filter(
      (name) => before.has(name) && before.get(name) !== after.get(name),
    );
    if (changed.length === 0) continue;
    const files = formatShortList(changed.map((name) => posix.join(posix.dirname(path), name)));
    throw new Error(
      `this version changes ${files}, but the nodes would keep running the old code, because VOLUME ${path} keeps its content. ` +
        "No node was replaced. Put the code outside of that folder in the image. Leave the VOLUME as it is, so that the data stays.",
    );
  }
}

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

/** A compiled program has no extension. Files from Windows are all executable, so the mode alone says nothing. */
const isCode = ({ mode = 0, name }: Header) =>
  CODE.test(name) || (posix.extname(name) === "" && (mode & 0o111) !== 0);

/** @throws Error that names the files */
export async function refuseHiddenCode({ image, node, paths }: NextVersion): Promise<void> {
  const docker = connectDocker();
  const current = await docker.getContainer(node).inspect().catch(ignoreNotFound);
  if (!current || current.Image === image || !(await hasImage(docker, current.Image))) return;
  const declared = (await listImageVolumes({}, image)).map(toMountPath);
  for (const { Destination: path } of current.Mounts) {
    if (!paths.includes(path) || !declared.includes(path)) continue;
    const before = await digestFilesAt(current.Image, path, isCode);
    const after = await digestFilesAt(image, path, isCode);
    const changed = [...after.keys()].filter((name) => after.get(name) !== before.get(name));
    if (changed.length === 0) continue;
    const files = formatShortList(changed.map((name) => posix.join(posix.dirname(path), name)));
    throw new Error(
      `this version changes ${files}, but the nodes would keep running the old code, because VOLUME ${path} keeps its content. ` +
        "No node was replaced. Put the code outside of that folder, or limit the VOLUME to the folder with the data. " +
        `The current volume is kept either way; to copy data from it first: docker cp ${node}:${path} .`,
    );
  }
}

import { Readable } from "node:stream";
import { pack } from "tar-stream";

/**
 * Packs one file into a tar archive, which Docker can copy into a container. The file belongs to root.
 *
 * @param mode permissions of the file
 */
export function archiveOf(name: string, text: string | Buffer, mode = 0o644): Readable {
  const archive = pack();
  archive.entry({ name, mode }, Buffer.from(text));
  archive.finalize();
  return Readable.from(archive);
}

/** Tells pulled images from built and imported ones. In the containerd image store, an image's id is its digest. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cache } from "./cache";
import { runDocker, withSharedLogin } from "./dockerCli";
import { spawnAsync } from "./spawnAsync";

/**
 * Folder with an empty file for each image that is known to come from its registry. A registry can delete an old
 * version, and Docker Hub counts each digest lookup as a pull.
 */
const PULLED = join(cache, "pulled-images");

interface Inspected {
  Id: string;
  /** Since Docker 29.2, except for imported images. */
  Identity?: { Pull?: object[] };
}

/** Uses Docker's CLI, because the API version of this program's client has no `Identity`. */
async function inspect(name: string, signal?: AbortSignal): Promise<Inspected> {
  const env = withSharedLogin(process.env);
  const output = await spawnAsync(["docker", "image", "inspect", name], { env, signal });
  return (JSON.parse(output) as Inspected[])[0];
}

/** Such as `postgres@sha256:…` for `postgres:17`. */
const withDigest = (name: string, digest: string) =>
  `${name.replace(/(:[^/:@]*)?(@.*)?$/, "")}@${digest}`;

const fileOf = (reference: string) => join(PULLED, encodeURIComponent(reference));

function record(reference: string): void {
  mkdirSync(PULLED, { recursive: true });
  writeFileSync(fileOf(reference), "");
}

/**
 * Whether an image comes from the registry in its name. If the engine does not know, the registry must have its digest.
 *
 * @throws Error if neither the engine nor the registry confirms the origin
 */
export async function isPulled(name: string, signal?: AbortSignal): Promise<boolean> {
  const { Id, Identity } = await inspect(name, signal);
  if (Identity) return Identity.Pull !== undefined;
  const reference = withDigest(name, Id);
  if (existsSync(fileOf(reference))) return true;
  try {
    await runDocker(["buildx", "imagetools", "inspect", "--raw", reference], { signal });
  } catch (error) {
    const reason = (error as Error).message.trim();
    const message = `it may have been built or imported, as its registry does not confirm it (${reason})`;
    throw new Error(message, { cause: error });
  }
  record(reference);
  return true;
}

/** Remembers that the image with this name has just been pulled. */
export async function recordPull(name: string, signal?: AbortSignal): Promise<void> {
  const { Id, Identity } = await inspect(name, signal);
  if (!Identity) record(withDigest(name, Id));
}

/** Tells pulled images from built and imported ones. In the containerd image store, the id of each is its digest. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cache } from "./cache";
import { runDocker, withSharedLogin } from "./dockerCli";
import { runAside } from "./spawnAsync";

/**
 * Has an empty file for each image that is known to be from its registry. A registry can delete an old version, and Docker Hub
 * counts each question for a digest as a pull.
 */
const PULLED = join(cache, "pulled-images");

interface Inspected {
  Id: string;
  /** Since Docker 29.2, except for imported images. */
  Identity?: { Pull?: object[] };
}

/** Asks Docker's CLI, because this program uses an API that has no `Identity`. */
async function inspect(name: string, signal?: AbortSignal): Promise<Inspected> {
  const env = withSharedLogin(process.env);
  const output = await runAside(["docker", "image", "inspect", name], { env, signal });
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
 * Whether an image is from the registry in its name. If the engine does not say so, the registry has to have this very image.
 *
 * @throws Error if neither of them confirms where it comes from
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

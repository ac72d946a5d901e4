/** What differs with the containerd image store, the default since Docker 29. */
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker, ignoreNotFound } from "./connect";
import { forceRemoveTag } from "./removeImage";

/** Keeps an image tagged during a build, because the store deletes an image that loses its last tag. */
const HOLDING_REPOSITORY = "dynamic-scaling-lab-held";

export async function hasContainerdStore(): Promise<boolean> {
  const info = (await connectDocker().info()) as { DriverStatus?: [string, string][] };
  const { DriverStatus = [] } = info;
  return DriverStatus.some(([, value]) => value.startsWith("io.containerd.snapshotter."));
}

/**
 * Runs a build, and moves the tag back to the previous image if that image is in use and has the same content.
 * `docker compose build` adds an attestation, which changes the id in this store, and Compose recreates a container
 * whose image id has changed.
 */
export async function keepImageIfUnchanged(name: string, build: () => Promise<void>) {
  const docker = connectDocker();
  const previous = await docker.getImage(name).inspect().catch(ignoreNotFound);
  if (!previous || !(await hasContainerdStore())) return build();
  const containers = await docker.listContainers({ all: true });
  const isInUse = containers.some(({ ImageID }) => ImageID === previous.Id);
  if (!isInUse) return build();

  const held = `${HOLDING_REPOSITORY}:${randomUUID()}`;
  await docker.getImage(name).tag({ repo: held });
  try {
    await build();
    const built = await docker.getImage(name).inspect();
    if (isDeepStrictEqual(contentOf(built), contentOf(previous))) {
      await docker.getImage(held).tag({ repo: name });
    }
  } finally {
    await forceRemoveTag(held);
  }
}

export const heldTagOf = (container: string): string => `${HOLDING_REPOSITORY}:${container}`;

/** Gives the image of a container a second tag, so that it survives a build as it does in the classic store. */
export async function holdImageOf(container: string): Promise<void> {
  if (!(await hasContainerdStore())) return;
  const docker = connectDocker();
  const info = await docker.getContainer(container).inspect().catch(ignoreNotFound);
  if (!info) return;
  await docker
    .getImage(info.Image)
    .tag({ repo: heldTagOf(container) })
    .catch(ignoreNotFound);
}

function contentOf({ Architecture, Config, Created, Os, RootFS }: Docker.ImageInspectInfo) {
  return { Architecture, Config, Created, Os, RootFS };
}

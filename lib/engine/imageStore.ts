/** What differs with the containerd image store, the default since Docker 29. */
import { randomUUID } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker, orGone } from "./connect";

/** Holds an image during a build, because the store deletes an image that loses its last name. */
const HOLDING_REPOSITORY = "dynamic-scaling-lab-held";

export async function hasContainerdStore(): Promise<boolean> {
  const info = (await connectDocker().info()) as { DriverStatus?: [string, string][] };
  const { DriverStatus = [] } = info;
  return DriverStatus.some(([, value]) => value.startsWith("io.containerd.snapshotter."));
}

/**
 * Runs a build. If containers use the image that had the name, and the new one has the same content, the name returns to it.
 * `docker compose build` adds an attestation, which this store makes part of the id, and Compose recreates a container whose
 * image has another id.
 */
export async function keepImageIfUnchanged(name: string, build: () => Promise<void>) {
  const docker = connectDocker();
  const previous = await docker.getImage(name).inspect().catch(orGone);
  const containers = await docker.listContainers({ all: true });
  const isInUse = containers.some(({ ImageID }) => ImageID === previous?.Id);
  if (!previous || !isInUse || !(await hasContainerdStore())) return build();

  const held = `${HOLDING_REPOSITORY}:${randomUUID()}`;
  await docker.getImage(name).tag({ repo: held });
  try {
    await build();
    const built = await docker.getImage(name).inspect();
    if (isDeepStrictEqual(contentOf(built), contentOf(previous))) {
      await docker.getImage(held).tag({ repo: name });
    }
  } finally {
    await docker.getImage(held).remove({ force: true });
  }
}

function contentOf({ Architecture, Config, Created, Os, RootFS }: Docker.ImageInspectInfo) {
  return { Architecture, Config, Created, Os, RootFS };
}

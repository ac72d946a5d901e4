import { buildImage } from "../lib/engine/build";
import { connectDocker, ignoreNotFound } from "../lib/engine/connect";
import { runDocker } from "../lib/engine/dockerCli";
import { IMAGE_LABEL } from "../lib/engine/labels";
import { isReviewDryRun } from "../lib/engine/pretend";
import { removeImage } from "../lib/engine/removeImage";
import { KEY_SECRET } from "../lib/plan/containerSettings";
import { diffParts } from "../lib/provider/diff";
import type { ResourceType } from "../lib/provider/resourceType";

/** Pulumi does not show properties that begin with two underscores. */
export interface GossipImageInputs {
  /** Such as `lab-webapp:dev`. */
  name: string;
  /** Id of the image without the key. */
  image: string;
  __build: { context: string; dockerfile: string; platform: string; args: Record<string, string> };
  __labId: string;
  __gossipKey: string;
}

/**
 * A second build of the nodes' image that contains the gossip key, so that a container from a plain `docker run` joins
 * the site. The key must be a build secret, or `docker history` would show it, and `docker.Image` has no build secrets.
 */
export const gossipImage: ResourceType<GossipImageInputs, { repoDigest: string }> = {
  async diff(last, news) {
    const changes = diffParts(["name", "image", "__gossipKey"], last, news);
    if (Object.keys(changes).length > 0 || isReviewDryRun) return changes;
    // Every build of the image without the key moves the tag to that image.
    const tagged = await connectDocker().getImage(news.name).inspect().catch(ignoreNotFound);
    return tagged?.Config.Labels?.[IMAGE_LABEL] === news.image ? {} : { name: "update" };
  },

  bookkeeping: { inputs: ["image"], action: "build the image for `docker run` again" },

  async apply({ name, image, __build, __labId, __gossipKey }, { signal }) {
    const { context, dockerfile, platform, args } = __build;
    // With the containerd image store, a build deletes the image that had its name before, and the nodes still need
    // that image. `docker tag` deletes nothing.
    const temporaryName = `${name}.gossip`;
    const repoDigest = await buildImage(
      { folder: context, dockerfile },
      {
        name: temporaryName,
        platform,
        signal,
        // BuildKit's cache ignores secrets, so this value must differ from that of every build without the key.
        args: { ...args, SITE: `${__labId}-gossip` },
        secrets: { [KEY_SECRET]: __gossipKey },
        labels: { [IMAGE_LABEL]: image },
      },
    );
    await runDocker(["tag", temporaryName, name]);
    await removeImage(temporaryName);
    return { repoDigest };
  },

  // No `delete`: manually added nodes can use the image.
};

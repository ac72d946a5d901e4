/** The `VOLUME`s in the image of the nodes. hosting/checks/imageVolumes.ts decides which ones several nodes may have. */
import { connectDocker } from "../../lib/engine/connect";
import { isScratch } from "../../lib/engine/scratchVolumes";
import { diffParts } from "../../lib/provider/diff";
import { isUnknown, type ResourceType } from "../../lib/provider/resourceType";
import { formatKept } from "../../resources/keptVolumes";
import { listImageVolumes, listProjectVolumes, toMountPath } from "../compose/anonymousVolumes";
import type { Service } from "../compose/model";
import { COMPOSE_LABEL } from "../compose/nodeModel";
import { listRecorded, writeRecords, type VolumeRecords } from "../compose/volumeRecord";
import { refuseHiddenCode, type NextVersion } from "./hiddenCode";

/** The `VOLUME`s with data that are not among the allowed paths. A preview does not know those of a new image. */
export async function listRefusedVolumes(service: Service, image: string, allowed: string[]) {
  if (isUnknown(image)) return [];
  const paths = (await listImageVolumes(service, image)).map(toMountPath);
  return paths.filter((path) => !isScratch(path) && !allowed.includes(path));
}

/** @param image such as `the image of web` */
export const explainRefusedVolumes = (image: string, paths: string[]) =>
  `expected 1, because ${image} has VOLUME ${paths.join(", ")}, and several nodes could damage the data there`;

/** See hosting/components/imageVolumes.ts. */
export interface ImageVolumesInputs {
  /** See `imageProjectOf`. */
  __project: string;
  /** The records that have to be written; absent if there are none. */
  volumeRecords?: VolumeRecords;
  /** Absent if the image may have any `VOLUME`. `key` and `remedy` are for the error. */
  __limit?: { image: string; allowed: string[]; key: string; remedy: string };
  /** Absent if the nodes have no volumes yet. */
  __next?: NextVersion;
}

/** For an application without a compose file, this does what `ComposeProject` and `ComposeServices` do for volumes. */
export const imageVolumes: ResourceType<ImageVolumesInputs> = {
  async check(news) {
    if (news.__next && !isUnknown(news.__next.image)) await refuseHiddenCode(news.__next);
    if (!news.__limit) return news;
    const { allowed, image, key, remedy } = news.__limit;
    const refused = await listRefusedVolumes({}, image, allowed);
    if (refused.length === 0) return news;
    throw new Error(`${key}: ${explainRefusedVolumes("the image", refused)}; ${remedy}`);
  },

  diff: (last, news) => diffParts(["__project"], last, news),
  triggers: ["volumeRecords"],

  async apply({ __project: project, volumeRecords = {} }) {
    // For a node on the lab's base image, Docker would create the volume without the project's label.
    for (const Name of listRecorded(volumeRecords)) {
      await connectDocker().createVolume({ Name, Labels: { [COMPOSE_LABEL]: project } });
    }
    await writeRecords(project, volumeRecords);
  },

  async delete({ __project: project }, { log }) {
    const names = await listProjectVolumes(project);
    if (names.length > 0) log("info", formatKept(`the data in the volumes ${names.join(", ")}`));
  },
};

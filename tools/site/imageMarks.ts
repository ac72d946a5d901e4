/** The prebuilt images of the nodes, and those that `update` has marked as refused. */
import { listPrebuiltImages, readLocalImageId } from "../../hosting/compose/outdated";
import type { HostingState } from "../../hosting/state";
import { releasedImagesOf } from "../../lib/state/versions";
import { nameMark, type MarkOwner } from "../../rollout/imageMarks";

export interface RefusedImage {
  /** The image's name in the compose file. */
  image: string;
  id: string;
}

/** A service that nodes run from a prebuilt image. */
export interface NodeImage {
  service: string;
  image: string;
  /** Image id after the last successful update. */
  released?: string;
  /** Image id of the last update, even if that update failed. */
  deployed?: string;
}

export function listNodeImages({ deployed, release, services }: HostingState): NodeImage[] {
  if (!services) return [];
  const { others = [], project, web } = services;
  const images = listPrebuiltImages({ name: project, services: services.services });
  const released = releasedImagesOf(release);
  return [web, ...others]
    .filter((service) => service in images)
    .map((service) => {
      const key = service === web ? "" : service;
      return { service, image: images[service], released: released[key], deployed: deployed[key] };
    });
}

/** An image that the owner has successfully deployed since its refusal no longer counts as refused. */
export async function listRefused(site: MarkOwner, state: HostingState): Promise<RefusedImage[]> {
  const refused = new Map<string, RefusedImage>();
  for (const { image, released } of listNodeImages(state)) {
    const id = await readLocalImageId(nameMark(site, "refused", image));
    if (id && id !== released) refused.set(image, { image, id });
  }
  return [...refused.values()];
}

export const formatRefused = ({ id, image }: RefusedImage): string =>
  `The newest ${image} (${id.replace("sha256:", "").slice(0, 12)}) is refused, because nodes failed with it; ` +
  "they keep the previous image until the registry has another one, or until you try it again. With stop-first, another failure takes the site down again.";

/** `docker compose pull` would also fetch a new image for the database, which the update would then restart. */
export const commandToRetry = ({ id, image }: RefusedImage, stack: string): string =>
  `docker tag ${id} ${image} && npx pulumi up --stack ${stack}`;

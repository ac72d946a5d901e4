/**
 * What `update` remembers about newer images of the nodes. A mark is an image tag, such as
 * `shop-lab-webapp:dev.refused.3f1c09a2b7d4`, so every checkout sees it. The tag also makes the engine keep the image,
 * which saves a download in each run. The tag ends with a digest of the image's name in the compose file.
 */
import { createHash } from "node:crypto";
import { listPrebuiltImages, readLocalImageId } from "../../hosting/compose/outdated";
import { connectDocker } from "../../lib/engine/connect";
import type { HostingState } from "../../hosting/state";
import { imageNames } from "../../lib/plan/topology";
import type { LabConfig } from "../../lib/settings/labConfig";
import { releasedImagesOf } from "../../lib/state/versions";

/** `pending`: the image's deployment has not finished. `refused`: nodes have failed with the image. */
export type Mark = "pending" | "refused";

export type MarkOwner = Pick<LabConfig, "namePrefix" | "stack">;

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

export function nameMark(site: MarkOwner, mark: Mark, image: string): string {
  const digest = createHash("sha256").update(image).digest("hex").slice(0, 12);
  return `${imageNames(site).webapp}.${mark}.${digest}`;
}

/** The names of all marks that a site has on the engine. */
export async function listMarks(site: MarkOwner): Promise<string[]> {
  const { webapp } = imageNames(site);
  const images = await connectDocker().listImages({ filters: { reference: [`${webapp}.*`] } });
  const isMark = (name: string) =>
    name.startsWith(webapp) && /^\.(pending|refused)\.[\da-f]{12}$/.test(name.slice(webapp.length));
  return images.flatMap(({ RepoTags }) => RepoTags ?? []).filter(isMark);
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
  "they keep the previous image until the registry has another one, or until you try it again.";

export const commandToRetry = (stack: string): string =>
  `docker compose pull && npx pulumi up --stack ${stack}`;

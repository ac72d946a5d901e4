/**
 * What `update` remembers about the newer images of the nodes. A mark is a tag of the site, such as
 * `shop-lab-webapp:dev.refused.3f1c09a2b7d4`. So every checkout sees it, and the engine keeps the image, which saves a download
 * in each run. The end of the tag is a digest of the image's name in the compose file.
 */
import { createHash } from "node:crypto";
import { listReadyMade, readId } from "../../hosting/compose/outdated";
import { connectDocker } from "../../lib/engine/connect";
import type { HostingState } from "../../hosting/state";
import { imageNames } from "../../lib/plan/topology";
import type { LabConfig } from "../../lib/settings/labConfig";
import { imagesOf } from "../../lib/settings/version";

/** `pending`: its deployment has not finished. `refused`: nodes have tried it, and have failed. */
export type Mark = "pending" | "refused";

export type Marked = Pick<LabConfig, "namePrefix" | "stack">;

export interface RefusedImage {
  /** Its name in the compose file. */
  image: string;
  id: string;
}

/** A service that nodes run from a prebuilt image. */
export interface NodeImage {
  service: string;
  image: string;
  /** Id of its image after the last successful update. */
  released?: string;
  /** Id of its image in the last update, also if that has failed. */
  deployed?: string;
}

export function nameMark(site: Marked, mark: Mark, image: string): string {
  const digest = createHash("sha256").update(image).digest("hex").slice(0, 12);
  return `${imageNames(site).webapp}.${mark}.${digest}`;
}

/** The names of all marks that a site has on the engine. */
export async function listMarks(site: Marked): Promise<string[]> {
  const { webapp } = imageNames(site);
  const images = await connectDocker().listImages({ filters: { reference: [`${webapp}.*`] } });
  const isMark = (name: string) =>
    name.startsWith(webapp) && /^\.(pending|refused)\.[\da-f]{12}$/.test(name.slice(webapp.length));
  return images.flatMap(({ RepoTags }) => RepoTags ?? []).filter(isMark);
}

export function listNodeImages({ deployed, release, services }: HostingState): NodeImage[] {
  if (!services) return [];
  const { others = [], project, web } = services;
  const images = listReadyMade({ name: project, services: services.services });
  const released = release ? imagesOf({ ...release.__settings, image: release.image }) : {};
  return [web, ...others]
    .filter((service) => service in images)
    .map((service) => {
      const key = service === web ? "" : service;
      return { service, image: images[service], released: released[key], deployed: deployed[key] };
    });
}

/** An image that the owner has deployed since then does not count as refused. */
export async function listRefused(site: Marked, state: HostingState): Promise<RefusedImage[]> {
  const refused = new Map<string, RefusedImage>();
  for (const { image, released } of listNodeImages(state)) {
    const id = await readId(nameMark(site, "refused", image));
    if (id && id !== released) refused.set(image, { image, id });
  }
  return [...refused.values()];
}

export const formatRefused = ({ id, image }: RefusedImage): string =>
  `The newest ${image} (${id.replace("sha256:", "").slice(0, 12)}) is refused, because nodes failed with it; ` +
  "they keep the previous image until the registry has another one, or until you try it again.";

export const commandToRetry = (stack: string): string =>
  `docker compose pull && npx pulumi up --stack ${stack}`;

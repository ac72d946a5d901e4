/**
 * What `update` remembers about newer images of the nodes. A mark is an image tag, such as
 * `shop-lab-webapp:dev.refused.3f1c09a2b7d4`, so every checkout sees it. The tag also makes the engine keep the image,
 * which saves a download in each run. The tag ends with a digest of the image's name in the compose file.
 */
import { createHash } from "node:crypto";
import { connectDocker } from "../lib/engine/connect";
import { imageNames } from "../lib/plan/topology";
import type { LabConfig } from "../lib/settings/labConfig";

/** `pending`: the image's deployment has not finished. `refused`: nodes have failed with the image. */
export type Mark = "pending" | "refused";

export type MarkOwner = Pick<LabConfig, "namePrefix" | "stack">;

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

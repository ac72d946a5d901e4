/**
 * `docker compose run` finds an image by its name, which a build moves to the new code. After a rejected release or a
 * rollback, the names return to the code that serves. The built image waits under another tag for the next attempt, as
 * the containerd image store would otherwise delete it.
 */
import { connectDocker } from "../../lib/engine/connect";
import { hasImage, tagImage } from "../../lib/engine/image";
import { forceRemoveTag } from "../../lib/engine/removeImage";
import { listReplicas } from "../compose/containers";
import { imageOf, type ComposeModel } from "../compose/model";
import { readLocalImageId } from "../compose/outdated";
import type { Project } from "../release/project";
import { listFollowers } from "../release/roles";
import { hasSameImage } from "../release/sharedCode";
import { isActive, listActiveNodes, type Container } from "../release/workers";

/** Such as `shop-web:latest.unreleased`. */
export const unreleasedTagOf = (name: string): string =>
  `${/:[^/]+$/.test(name) ? name : `${name}:latest`}.unreleased`;

/** Prebuilt images keep their tags, by which `update` finds newer ones. */
const listBuilt = ({ services }: ComposeModel) =>
  Object.keys(services).filter((name) => services[name].build);

/**
 * The images that serve, by the names of the images that Compose builds. A service without a running container, such as
 * a job, gets the image of a service with the same build. After half a release, a service can have no such image.
 */
export function chooseServingImages(project: Project, containers: Container[]) {
  const { model, nodeServices, roles } = project;
  const running = new Map<string, string>();
  for (const name of [...nodeServices, ...listFollowers(roles)]) {
    const own = nodeServices.includes(name)
      ? listActiveNodes(containers, project, name)
      : listReplicas(containers, model.name, name).filter(isActive);
    const ids = new Set(own.map(({ ImageID }) => ImageID));
    if (ids.size === 1) running.set(name, own[0].ImageID);
  }
  const images = new Map<string, string>();
  for (const name of listBuilt(model)) {
    const sibling = [name, ...running.keys()].find(
      (other) => running.has(other) && hasSameImage(model, name, other),
    );
    if (sibling) images.set(imageOf(model, name, model.services[name]), running.get(sibling)!);
  }
  return images;
}

export async function tagServingImages(project: Project): Promise<void> {
  const docker = connectDocker();
  for (const [name, id] of chooseServingImages(project, await docker.listContainers())) {
    const tagged = await readLocalImageId(name);
    if (tagged === id || !(await hasImage(docker, id))) continue;
    // After a rejection, a rollback finds the built image under that tag already.
    const isKept = await hasImage(docker, unreleasedTagOf(name));
    if (tagged && !isKept) await tagImage(tagged, unreleasedTagOf(name));
    await tagImage(id, name);
  }
}

/** Undoes {@link tagServingImages} for one name. */
export async function tagBuiltImage(name: string): Promise<void> {
  const built = await readLocalImageId(unreleasedTagOf(name));
  if (!built) return;
  await tagImage(built, name);
  await forceRemoveTag(unreleasedTagOf(name));
}

export async function tagBuiltImages(model: ComposeModel): Promise<void> {
  for (const name of listBuilt(model))
    await tagBuiltImage(imageOf(model, name, model.services[name]));
}

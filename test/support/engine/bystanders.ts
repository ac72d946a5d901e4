/** Docker objects that belong to no site, although their names resemble those of a site's objects. */
import type Docker from "dockerode";
import { ignoreNotFound } from "../../../lib/engine/connect";
import { nameOf } from "../../../lib/engine/containerName";
import { BASE_IMAGE } from "../../../lib/engine/image";

/** Maps each object, such as `volume shop-data`, to a text that changes if it is replaced, stopped or restarted. */
export type Inventory = Record<string, string>;

/** Reads the containers, networks, volumes and image tags whose names contain this text. */
export async function readInventory(engine: Docker, text: string): Promise<Inventory> {
  const inventory: Inventory = {};
  for (const listed of await engine.listContainers({ all: true, filters: { name: [text] } })) {
    const container = await engine.getContainer(listed.Id).inspect().catch(ignoreNotFound);
    if (!container) continue;
    const { Status, StartedAt } = container.State;
    inventory[`container ${nameOf(listed)}`] = `${listed.Id} ${Status} since ${StartedAt}`;
  }
  for (const { Id, Name } of await engine.listNetworks()) inventory[`network ${Name}`] = Id;
  for (const { Name } of (await engine.listVolumes()).Volumes ?? []) {
    inventory[`volume ${Name}`] = "exists";
  }
  for (const { Id, RepoTags } of await engine.listImages()) {
    for (const tag of RepoTags ?? []) inventory[`image ${tag}`] = Id;
  }
  return Object.fromEntries(Object.entries(inventory).filter(([key]) => key.includes(text)));
}

/**
 * Creates bystanders for the site whose stack is `name` and whose `namePrefix` is `name-`.
 *
 * @returns a function that removes them
 */
export async function createBystanders(engine: Docker, name: string) {
  const container = await engine.createContainer({
    name: `${name}-s7`,
    Image: BASE_IMAGE,
    Cmd: ["sleep", "infinity"],
  });
  await container.start();
  // No container uses these volumes, so Docker itself would not protect them from removal.
  const volumes = [`${name}-heig-certificates`, `${name}-s3-data`];
  for (const Name of volumes) await engine.createVolume({ Name });
  const repo = `${name}-lab-webapp`;
  const tag = `${name}.previous.backup`;
  await engine.getImage(BASE_IMAGE).tag({ repo, tag });
  return async () => {
    await container.remove({ force: true }).catch(ignoreNotFound);
    for (const volume of volumes) await engine.getVolume(volume).remove().catch(ignoreNotFound);
    await engine.getImage(`${repo}:${tag}`).remove().catch(ignoreNotFound);
  };
}

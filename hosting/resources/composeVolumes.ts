/** The handling of anonymous volumes for the resource `ComposeServices`. */
import { formatSet } from "../../lib/settings/hints";
import {
  findOriginal,
  listDeclaredVolumes,
  listAnonymousVolumes,
  returnVolumes,
} from "../compose/anonymousVolumes";
import { listContainers } from "../compose/containers";
import { imageOf, type ComposeModel } from "../compose/model";
import { firstNodeOf, readVolumes, writeRecord } from "../compose/volumeRecord";
import { explainRefusedVolumes, listRefusedVolumes } from "./imageVolumes";

/** The inputs of `ComposeServices` that matter here. */
export interface VolumeInputs extends Pick<ComposeModel, "services" | "volumes"> {
  /** Ids of the built images, by service. A changed image replaces the service's container. */
  images: Record<string, string>;
  __project: string;
  /** Name of the web service. The model includes this service, but no containers are created for it here. */
  __web: string;
  /** The paths at which a service's nodes may share a `VOLUME` of the image. Unrestricted services are absent. */
  __shareable?: Record<string, string[]>;
}

/** @throws Error if the nodes of a service would share a `VOLUME` that the user has not accepted */
export async function checkImageVolumes(inputs: VolumeInputs): Promise<void> {
  const { __project: project, __shareable: shareable = {}, __web: web, images, services } = inputs;
  for (const [name, service] of Object.entries(services)) {
    const allowed = shareable[name];
    if (!allowed) continue;
    const image = images[name] ?? imageOf({ name: project }, name, service);
    const refused = await listRefusedVolumes(service, image, allowed);
    if (refused.length === 0) continue;
    const isWeb = name === web;
    const key = isWeb ? "nodeCount" : `app: ${name}: deploy.replicas`;
    const hint = isWeb ? `run: ${formatSet("nodeCount", 1)}` : "set it to 1 in the compose file";
    throw new Error(
      `${key}: ${explainRefusedVolumes(`the image of ${name}`, refused)}; for one node, ${hint}; ` +
        "if several containers may write there at the same time, add this to the " +
        `volumes of ${name} in the compose file: ${refused.map((path) => `- ${path}`).join(" ")}`,
    );
  }
}

/** Lets Docker Compose find the anonymous volumes of a service, even if only the record knows them. */
export function returnToCompose(inputs: VolumeInputs, name: string): Promise<void> {
  const { __project: project, __web: web, services } = inputs;
  const image = imageOf({ name: project }, name, services[name]);
  return returnVolumes(project, name, firstNodeOf(name, web), image);
}

/** Removes declared volumes from a service's record. A node's container alone does not show which are declared. */
export async function trimRecord(inputs: VolumeInputs, name: string): Promise<void> {
  const { __project: project, __web: web } = inputs;
  const { records } = await readVolumes(project, listDeclaredVolumes(inputs));
  const node = firstNodeOf(name, web);
  await writeRecord(project, node, records[node] ?? {});
}

/** Restores the recorded volumes of services whose containers were removed. Compose would create empty ones. */
export async function restoreVolumes(inputs: VolumeInputs, names: string[]): Promise<void> {
  const { __project: project, __web: web } = inputs;
  const [containers, { records }] = await Promise.all([
    listContainers(project),
    readVolumes(project),
  ]);
  for (const name of names) {
    const isRemoved = findOriginal(containers, project, name) === undefined;
    if (isRemoved && firstNodeOf(name, web) in records) await returnToCompose(inputs, name);
  }
}

/** Records the anonymous volumes of the named services, which Docker Compose runs. */
export async function recordVolumes(inputs: VolumeInputs, names: string[]): Promise<void> {
  const { __project: project, __web: web } = inputs;
  const containers = await listContainers(project);
  const volumes = await readVolumes(project, listDeclaredVolumes(inputs));
  for (const name of names) {
    const mounted = listAnonymousVolumes(findOriginal(containers, project, name), volumes);
    if (Object.keys(mounted).length === 0) continue;
    const node = firstNodeOf(name, web);
    await writeRecord(project, node, { ...volumes.records[node], ...mounted });
  }
}

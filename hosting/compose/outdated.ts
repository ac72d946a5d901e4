/** Finds the services for which the engine has a newer image, for example after `docker compose pull`. */
import type Docker from "dockerode";
import { connectDocker, connectTo, ignoreNotFound } from "../../lib/engine/connect";
import { chooseEndpoint } from "../../lib/engine/endpoint";
import { isReviewDryRun } from "../../lib/engine/pretend";
import { listReplicas } from "./containers";
import { imageOf, mapValues, type ComposeModel } from "./model";

/** Compose's label with the id of a container's image. */
const IMAGE_LABEL = "com.docker.compose.image";

type ContainerSummary = Pick<Docker.ContainerInfo, "ImageID" | "Labels">;

/** The prebuilt images, by service. Images that the program builds are compared by their own resources. */
export function listPrebuiltImages(model: ComposeModel): Record<string, string> {
  const images = mapValues(model.services, (service, name) => imageOf(model, name, service));
  const built = Object.keys(images).filter((name) => model.services[name].build);
  const builtImages = new Set(built.map((name) => images[name]));
  return Object.fromEntries(Object.entries(images).filter(([, image]) => !builtImages.has(image)));
}

/** The containers of a project, and the nodes by the service that they run. */
interface Running {
  containers: ContainerSummary[];
  nodes: Record<string, ContainerSummary[]>;
}

/**
 * Lists the services whose containers run a different image than the one that their image name refers to now.
 *
 * @param digests the id and the manifest digests of each local image, by name; see {@link readDigests}
 */
export function listOutdated(
  model: ComposeModel,
  { containers, nodes }: Running,
  digests: Record<string, string[]>,
): string[] {
  return Object.entries(listPrebuiltImages(model)).flatMap(([name, image]) => {
    const current = digests[image] ?? [];
    const replicas = nodes[name] ?? listReplicas(containers, model.name, name);
    // Compose compares only its own label, and would never replace a container whose label is current.
    const isOld = ({ ImageID, Labels }: ContainerSummary) =>
      !current.includes(ImageID) && !current.includes(Labels[IMAGE_LABEL]);
    return current.length > 0 && replicas.some(isOld) ? [name] : [];
  });
}

/** The first version of the engine's API that lists the manifests of an image. */
const API_WITH_MANIFESTS = "1.48";

/**
 * The id of each image and the digests of its manifests, by name; empty if the engine lacks the image. With the
 * containerd store, the id is the digest of the index, which changes even if only another platform was rebuilt. Since
 * 5.4, Compose labels a container with the digest of its platform's manifest instead.
 */
export async function readDigests(images: string[]): Promise<Record<string, string[]>> {
  const docker = connectTo(chooseEndpoint(process.env), API_WITH_MANIFESTS);
  const digests: Record<string, string[]> = {};
  for (const name of new Set(images)) {
    const image = await inspectWithManifests(docker, name).catch(ignoreNotFound);
    digests[name] = image ? [image.Id, ...(image.Manifests ?? []).map(({ ID }) => ID)] : [];
  }
  return digests;
}

/** Calls the API directly, because dockerode's `inspect` accepts the option `manifests` but does not send it. */
function inspectWithManifests({ modem }: Docker, name: string): Promise<Docker.ImageInspectInfo> {
  const call = { path: `/images/${name}/json?`, method: "GET", options: { manifests: true } };
  return new Promise((resolve, reject) => {
    modem.dial({ ...call, statusCodes: { 200: true } }, (error, image) =>
      error ? reject(error) : resolve(image as Docker.ImageInspectInfo),
    );
  });
}

/** @returns undefined if the engine does not have the image */
export async function readLocalImageId(image: string): Promise<string | undefined> {
  if (isReviewDryRun) return image;
  return (await connectDocker().getImage(image).inspect().catch(ignoreNotFound))?.Id;
}

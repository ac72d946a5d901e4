/** The images that Docker Compose builds. They keep the names that Compose gives them. */
import * as pulumi from "@pulumi/pulumi";
import { LabResource, type Args } from "../../lib/site/labResource";
import type { Findings } from "../../lib/site/planSite";
import type { ComposeApp } from "../compose/app";
import { listBasesOf, resolveServiceContexts } from "../compose/bases";
import { imageOf } from "../compose/model";
import type { ComposeImageInputs } from "../resources/composeImage";
import { hideValues } from "./hideValues";

export class ComposeImage extends LabResource<ComposeImageInputs> {
  /** Id of the image. */
  declare readonly repoDigest: pulumi.Output<string>;

  constructor(name: string, args: Args<ComposeImageInputs>, parent: pulumi.Resource) {
    // In older states, the Docker provider manages the images.
    const aliases = [{ type: "docker:index/image:Image" }];
    // The state keeps describing the image that exists, so that the next deployment sees what has changed.
    const ignoreChanges = args.__isFrozen
      ? ["bases", "build", "imageName", "platform", "secrets", "__folder"]
      : [];
    super("ComposeImage", name, args, { parent, aliases, ignoreChanges, outputs: ["repoDigest"] });
  }
}

export interface ComposeImagesArgs {
  compose: ComposeApp;
  /** Whether a rollback needs no build of a service. */
  isFrozen: (service: string) => boolean;
  findings: Pick<Findings, "buildArgs">;
}

/**
 * Declares an image for each service with `build`, after the images on which it is based.
 *
 * @returns the images by name
 */
export function buildImages(
  { compose, isFrozen, findings }: ComposeImagesArgs,
  parent: pulumi.Resource,
): Record<string, ComposeImage> {
  const { folder, model, service: web } = compose;
  const images: Record<string, ComposeImage> = {};
  /** The service that builds each image, by image name. */
  const undeclared = new Map<string, string>();
  for (const [key, service] of Object.entries(model.services)) {
    const imageName = imageOf(model, key, service);
    // A rollback keeps declaring each image that the state records. Otherwise Pulumi would forget the image, the next
    // deployment would build it again, and a new image id would recreate the container, even that of a database.
    const isNeeded = !isFrozen(key) || findings.buildArgs.has(imageName);
    if (service.build && isNeeded) undeclared.set(imageName, key);
  }

  /** @returns undefined if no service builds it */
  function declareImage(imageName: string): ComposeImage | undefined {
    const key = undeclared.get(imageName);
    if (key === undefined) return images[imageName];
    undeclared.delete(imageName);
    const service = model.services[key];
    const build = resolveServiceContexts(service.build!, model);

    const bases: pulumi.Output<string>[] = [];
    for (const base of isFrozen(key) ? [] : listBasesOf(build)) {
      const untagged = base.replace(/:latest$/, "");
      const image = declareImage(untagged) ?? declareImage(`${untagged}:latest`);
      if (image) bases.push(image.repoDigest);
    }

    const inputs: Args<ComposeImageInputs> = {
      build: hideValues({ build }).build,
      imageName,
      platform: service.platform,
      __service: key,
      __project: model.name,
      __folder: folder,
    };
    if (bases.length > 0) inputs.bases = bases;
    if (build.secrets) inputs.secrets = pulumi.secret(model.secrets);
    if (findings.buildArgs.has(imageName)) inputs.__isRecorded = true;
    if (isFrozen(key)) inputs.__isFrozen = true;
    const name = key === web ? "webapp" : `service-${key}`;
    images[imageName] = new ComposeImage(name, inputs, parent);
    return images[imageName];
  }

  for (const imageName of [...undeclared.keys()]) declareImage(imageName);
  return images;
}

/** The images that Docker Compose builds. They keep the names that Compose gives them. */
import * as pulumi from "@pulumi/pulumi";
import type { Existing } from "../../lib/checks/planSite";
import type { ComposeApp } from "../compose/app";
import { listBasesOf, resolveServiceContexts } from "../compose/bases";
import { imageOf } from "../compose/model";
import { LabResource, type Args } from "../../plugins/labResource";
import type { ComposeImageInputs } from "../resources/composeImage";
import { hideValues } from "./hideValues";

class ComposeImage extends LabResource<ComposeImageInputs> {
  /** Id of the image. */
  declare readonly repoDigest: pulumi.Output<string>;

  constructor(name: string, args: Args<ComposeImageInputs>, parent: pulumi.Resource) {
    // In older states, the Docker provider manages the images.
    const aliases = [{ type: "docker:index/image:Image" }];
    super("ComposeImage", name, args, { parent, aliases, outputs: ["repoDigest"] });
  }
}

export interface ComposeImagesArgs {
  compose: ComposeApp;
  /** Whether the nodes of a service run an earlier image, so that the service needs no build. */
  isRolledBack: (service: string) => boolean;
  existing: Pick<Existing, "buildArgs">;
}

/**
 * Declares an image for each service with `build`, after the images on which it is based.
 *
 * @returns the ids by image name
 */
export function buildImages(
  { compose, isRolledBack, existing }: ComposeImagesArgs,
  parent: pulumi.Resource,
): Record<string, pulumi.Output<string>> {
  const { folder, model, service: web } = compose;
  const ids: Record<string, pulumi.Output<string>> = {};
  /** The service that builds each image, by image name. */
  const undeclared = new Map<string, string>();
  for (const [key, service] of Object.entries(model.services)) {
    if (service.build && !isRolledBack(key)) undeclared.set(imageOf(model, key, service), key);
  }

  /** @returns the image's id; undefined if no service builds it */
  function declareImage(imageName: string): pulumi.Output<string> | undefined {
    const key = undeclared.get(imageName);
    if (key === undefined) return ids[imageName];
    undeclared.delete(imageName);
    const service = model.services[key];
    const build = resolveServiceContexts(service.build!, model);

    const bases: pulumi.Output<string>[] = [];
    for (const base of listBasesOf(build)) {
      const untagged = base.replace(/:latest$/, "");
      const id = declareImage(untagged) ?? declareImage(`${untagged}:latest`);
      if (id) bases.push(id);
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
    if (existing.buildArgs.has(imageName)) inputs.__isRecorded = true;
    const name = key === web ? "webapp" : `service-${key}`;
    ids[imageName] = new ComposeImage(name, inputs, parent).repoDigest;
    return ids[imageName];
  }

  for (const imageName of [...undeclared.keys()]) declareImage(imageName);
  return ids;
}

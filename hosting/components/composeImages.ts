/** The images that Docker Compose builds. They keep the names that Compose gives them. */
import * as pulumi from "@pulumi/pulumi";
import type { Existing } from "../../lib/checks/planSite";
import type { ComposeApp } from "../compose/app";
import { listBasesOf, resolveServiceContexts } from "../compose/bases";
import { imageOf } from "../compose/model";
import { LabResource } from "../../plugins/labResource";
import { hideValues } from "./hideValues";

class ComposeImage extends LabResource {
  /** Id of the image. */
  declare readonly repoDigest: pulumi.Output<string>;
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
  const undeclared = new Map(
    Object.entries(model.services)
      .filter(([key, { build }]) => build && !isRolledBack(key))
      .map(([key, service]) => [imageOf(model, key, service), key]),
  );
  const build = (imageName: string): pulumi.Output<string> | undefined => {
    const key = undeclared.get(imageName);
    // The image is already declared, or no service builds it.
    if (!key || !undeclared.delete(imageName)) return ids[imageName];
    const service = model.services[key];
    const named = resolveServiceContexts(service.build!, model);
    const bases = listBasesOf(named).flatMap((name) => {
      const short = name.replace(/:latest$/, "");
      return build(short) ?? build(`${short}:latest`) ?? [];
    });
    const { build: hidden } = hideValues({ [key]: { build: named } })[key] as {
      build: pulumi.Inputs;
    };
    const image = new ComposeImage(
      "ComposeImage",
      key === web ? "webapp" : `service-${key}`,
      {
        build: hidden,
        imageName,
        platform: service.platform,
        ...(bases.length > 0 && { bases }),
        ...(service.build!.secrets ? { secrets: pulumi.secret(model.secrets) } : {}),
        repoDigest: undefined,
        ...(existing.buildArgs.has(imageName) && { __isRecorded: true }),
        __service: key,
        __project: model.name,
        __folder: folder,
      },
      // In older states, the Docker provider manages the images.
      { parent, aliases: [{ type: "docker:index/image:Image" }] },
    );
    ids[imageName] = image.repoDigest;
    return image.repoDigest;
  };
  for (const imageName of [...undeclared.keys()]) build(imageName);
  return ids;
}

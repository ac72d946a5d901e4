/** The images that Docker Compose builds. They have the names that Compose gives them. */
import * as pulumi from "@pulumi/pulumi";
import type { Site } from "../../components/site";
import type { ComposeApp } from "../compose/app";
import { listBasesOf, nameContexts } from "../compose/bases";
import { imageOf } from "../compose/model";
import { LabResource } from "../../plugins/labResource";
import { hideValues } from "./hideValues";

class ComposeImage extends LabResource {
  /** Id of the image. */
  declare readonly repoDigest: pulumi.Output<string>;
}

/**
 * Declares an image for each service with `build`. An image is built after those on which it is based.
 *
 * @param isRolledBack whether the nodes of a service run an earlier image, so that it is not built
 * @returns the ids by name
 */
export function buildImages(
  site: Site,
  { folder, model, service: web }: ComposeApp,
  isRolledBack: (service: string) => boolean,
  parent: pulumi.Resource,
): Record<string, pulumi.Output<string>> {
  const ids: Record<string, pulumi.Output<string>> = {};
  const left = new Map(
    Object.entries(model.services)
      .filter(([key, { build }]) => build && !isRolledBack(key))
      .map(([key, service]) => [imageOf(model, key, service), key]),
  );
  const build = (imageName: string): pulumi.Output<string> | undefined => {
    const key = left.get(imageName);
    // Another service builds the image too, or nobody does.
    if (!key || !left.delete(imageName)) return ids[imageName];
    const service = model.services[key];
    const named = nameContexts(service.build!, model);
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
      site,
      {
        build: hidden,
        imageName,
        platform: service.platform,
        ...(bases.length > 0 && { bases }),
        ...(service.build!.secrets ? { secrets: pulumi.secret(model.secrets) } : {}),
        repoDigest: undefined,
        ...(site.buildArgs.has(imageName) && { __isRecorded: true }),
        __service: key,
        __project: model.name,
        __folder: folder,
      },
      // Earlier versions built the images with Docker's plugin.
      { parent, aliases: [{ type: "docker:index/image:Image" }] },
    );
    return (ids[imageName] = image.repoDigest);
  };
  for (const imageName of [...left.keys()]) build(imageName);
  return ids;
}

/** The images on which the images of a compose file are based. */
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { listBases } from "../../lib/engine/baseImages";
import { imageOf, mapValues, type Build, type ComposeModel } from "./model";

/** How BuildKit names an image as an additional context. */
const IMAGE = "docker-image://";

/** The Dockerfile of a build; empty if it is missing. */
export function readDockerfileOf({
  context,
  dockerfile = "Dockerfile",
  dockerfile_inline,
}: Build): string {
  const path = resolve(context, dockerfile);
  return dockerfile_inline ?? (existsSync(path) ? readFileSync(path, "utf8") : "");
}

/** The names of the images from which a build starts or copies. */
export function listBasesOf(build: Build): string[] {
  const { additional_contexts: contexts = {}, args } = build;
  const text = readDockerfileOf(build);
  const named = Object.values(contexts).filter((source) => source.startsWith(IMAGE));
  return [
    // An additional context wins over an image with its name.
    ...listBases(text, args).filter((name) => !(name in contexts)),
    ...named.map((source) => source.slice(IMAGE.length)),
  ];
}

/** Replaces services as additional contexts by their images, because Compose gets a model with only one service. */
export function nameContexts(build: Build, model: ComposeModel): Build {
  const { additional_contexts: contexts } = build;
  if (contexts === undefined) return build;
  const rename = (source: string) => {
    const [, service] = /^service:(.*)/.exec(source) ?? [];
    return service ? IMAGE + imageOf(model, service, model.services[service]) : source;
  };
  return { ...build, additional_contexts: mapValues(contexts, rename) };
}

/** The base images of the builds in a compose file. */
import { resolve } from "node:path";
import { listBases } from "../../lib/engine/baseImages";
import { readDockerfile } from "../../lib/engine/dockerfile";
import { imageOf, mapValues, type Build, type ComposeModel } from "./model";

/** BuildKit's prefix for an additional context that is an image. */
const IMAGE_SCHEME = "docker-image://";

/** The Dockerfile of a build; empty if it is missing. */
export function readDockerfileOf({
  context,
  dockerfile = "Dockerfile",
  dockerfile_inline,
}: Build): string {
  return dockerfile_inline ?? readDockerfile(resolve(context, dockerfile));
}

/** The names of the images from which a build starts or copies. */
export function listBasesOf(build: Build): string[] {
  const { additional_contexts: contexts = {}, args } = build;
  const text = readDockerfileOf(build);
  const imageContexts = Object.values(contexts).filter((source) => source.startsWith(IMAGE_SCHEME));
  return [
    // An additional context overrides an image of the same name.
    ...listBases(text, args).filter((name) => !(name in contexts)),
    ...imageContexts.map((source) => source.slice(IMAGE_SCHEME.length)),
  ];
}

/** Replaces `service:` contexts with the services' images, because the model of a build has only one service. */
export function resolveServiceContexts(build: Build, model: ComposeModel): Build {
  const { additional_contexts: contexts } = build;
  if (contexts === undefined) return build;
  const rename = (source: string) => {
    const [, service] = /^service:(.*)/.exec(source) ?? [];
    return service ? IMAGE_SCHEME + imageOf(model, service, model.services[service]) : source;
  };
  return { ...build, additional_contexts: mapValues(contexts, rename) };
}

import { existsSync } from "node:fs";
import { relative, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { pullAgain } from "../../lib/engine/baseImages";
import { ContextReader, listEntries } from "../../lib/engine/buildFiles";
import { connectDocker } from "../../lib/engine/connect";
import { readIgnored, type BuildFiles } from "../../lib/engine/dockerignore";
import { keepImageIfUnchanged } from "../../lib/engine/imageStore";
import { forceRemoveTag } from "../../lib/engine/removeImage";
import { diffParts } from "../../lib/provider/diff";
import type { Context, ResourceType } from "../../lib/provider/resourceType";
import { listBasesOf } from "../compose/bases";
import { readExtraIgnored } from "../compose/buildContexts";
import { toRelativeBuild } from "../compose/clones";
import { mapValues, type ComposeModel, type Service } from "../compose/model";
import { readLocalImageId } from "../compose/outdated";
import { runCompose } from "../compose/run";
import { tagBuiltImage, unreleasedTagOf } from "./servingTags";

/** See hosting/components/composeImages.ts. Pulumi does not show properties that begin with two underscores. */
export interface ComposeImageInputs extends Pick<Service, "build" | "platform"> {
  imageName: string;
  /** Ids of the images on which this one is based, if Compose builds them too. */
  bases?: string[];
  /** Added by the plugin, so that a preview shows a change of the files. */
  files?: string[];
  secrets?: ComposeModel["secrets"];
  /** Set if the state already has this image. A create then means that the user has asked for `--replace`. */
  __isRecorded?: true;
  /** Set in a rollback, which leaves the image as it is, whatever the files say. */
  __isFrozen?: true;
  __service: string;
  __project: string;
  __folder: string;
}

const PARTS = ["build", "imageName", "platform", "bases", "files", "secrets"] as const;

/**
 * @param contexts that of one update. Services often share a build context. If a file changes after it was read, the next
 *   update builds the image again.
 */
export const defineComposeImage = (
  contexts = new ContextReader(),
): ResourceType<ComposeImageInputs, { repoDigest: string }> => ({
  check(news, olds) {
    if (news.__isFrozen) return { ...news, files: olds?.files };
    const { context, dockerfile = "Dockerfile", dockerfile_inline, ...build } = news.build!;
    const file = dockerfile_inline === undefined ? resolve(context, dockerfile) : "/dev/null";
    // The folder is relative because the digest of a symbolic link includes its path.
    const toFiles = (folder: string) => ({ folder: relative("", folder) || ".", dockerfile: file });
    const files = existsSync(context) ? [contexts.digest(toFiles(context))] : [];
    for (const folder of Object.values(build.additional_contexts ?? {}).filter(existsSync)) {
      files.push(digestExtraContext(contexts, toFiles(folder), olds?.files?.[files.length]));
    }
    return { ...news, files };
  },

  async diff(last, news, _id, { repoDigest: recordedId } = {}) {
    if (news.__isFrozen) return {};
    // The image was removed, or the state belongs to another server.
    if (!(await readLocalImageId(news.imageName))) return { imageName: "update" };
    // With the containerd image store, another build with this name deletes the recorded image.
    if (recordedId && !(await readLocalImageId(recordedId))) return { imageName: "update" };
    // In older states, the Docker provider built the image. Reporting no change avoids restarting a database.
    const { contextDigest, args, target } = last.build!;
    const current = [news.files![0], news.build!.args, news.build!.target];
    if (contextDigest && isDeepStrictEqual([contextDigest, args, target], current)) return {};
    return diffParts(PARTS, withRelativePaths(last), withRelativePaths(news));
  },

  bookkeeping: { inputs: ["files", "bases"], action: "build the image again" },

  apply: build,

  // No `delete`: other stacks and containers can use the image.
});

/**
 * Older states have a digest for which the Dockerfile's ignore file chose the files. That digest stays while it is
 * current and covers every file of the context, so that an upgrade builds nothing.
 */
function digestExtraContext(contexts: ContextReader, files: BuildFiles, recorded?: string): string {
  const ignored = readExtraIgnored(files);
  const digest = contexts.digest(files, ignored);
  if (recorded === undefined || recorded === digest) return digest;
  const olderIgnored = readIgnored(files);
  if (contexts.digest(files, olderIgnored) !== recorded) return digest;
  const isCovered = listEntries(files, "", ignored).every(({ path }) => !olderIgnored.has(path));
  return isCovered ? recorded : digest;
}

/** The inputs as every clone of the project has them. Those from the Docker provider have no folder. */
function withRelativePaths({ __folder: folder = "", ...inputs }: ComposeImageInputs) {
  const secrets = mapValues(inputs.secrets ?? {}, (secret) =>
    secret.file ? { ...secret, file: relative(folder, secret.file) } : secret,
  );
  return {
    ...inputs,
    build: toRelativeBuild(inputs.build!, folder),
    secrets: inputs.secrets && secrets,
  };
}

async function build(
  inputs: ComposeImageInputs,
  { log, signal }: Context,
  last?: ComposeImageInputs,
) {
  if (inputs.__isFrozen) return { repoDigest: (await readLocalImageId(inputs.imageName)) ?? "" };
  const { __service: name, __project: project, __folder: folder, secrets } = inputs;
  const { build, imageName: image, platform } = inputs;
  const model = { name: project, services: { [name]: { build, image, platform } }, secrets };
  const onProgress = (line: string) => log("info", line, true);
  // The names of the build steps contain the values of the build arguments, which can be secret.
  const args = Object.entries(build!.args ?? {});
  const hidden = Object.fromEntries(args.map(([name, value]) => [name, value ?? ""]));
  const isRebuild = last === undefined && inputs.__isRecorded;
  if (isRebuild) {
    const warn = (message: string) => log("warning", message);
    await pullAgain(listBasesOf(build!), { built: inputs.bases, platform, signal, warn });
  }
  const options = isRebuild ? ["--no-cache"] : [];
  const run = { project, folder, hidden, signal, model, onProgress };
  // The build finds its bases by their names.
  for (const base of inputs.bases ? listBasesOf(build!) : []) await tagBuiltImage(base);
  await keepImageIfUnchanged(image, () => runCompose(run, "build", ...options, name));
  await forceRemoveTag(unreleasedTagOf(image));
  const { Id } = await connectDocker().getImage(image).inspect();
  return { repoDigest: Id };
}

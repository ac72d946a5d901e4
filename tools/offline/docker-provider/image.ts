import { join, relative } from "node:path";
import type { ImageArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import { buildImage, type BuildOptions } from "../../../lib/engine/build";
import { digestFiles } from "../../../lib/engine/buildFiles";
import { connectDocker } from "../../../lib/engine/connect";
import { followProgress } from "../../../lib/engine/image";
import { type ResourceType, markAsSecret, unsupported } from "../../../lib/provider/resourceType";
import { compareInputs, buildPropertyTable } from "../../../lib/provider/containers/inputs";

interface Inputs extends Pick<Unwrap<ImageArgs>, "imageName" | "skipPush" | "buildOnPreview"> {
  registry?: { server: string; username: string; password: string };
  build: Omit<BuildOptions, "name"> & {
    context: string;
    dockerfile: string;
    /** Added by the provider, so that a preview shows a change of the files. */
    contextDigest?: string;
  };
}

/** Like the official provider, build for the platform of this machine, not for the engine's platform. */
const platform = `linux/${process.arch === "x64" ? "amd64" : process.arch}`;

const compared = compareInputs<Inputs>(
  {
    imageName: {},
    skipPush: {},
    buildOnPreview: {},
    registry: { of: buildPropertyTable("server username password") },
    build: {
      of: buildPropertyTable(
        "context dockerfile args platform target network addHosts contextDigest",
      ),
    },
  },
  (property, oldValue, newValue) => {
    const serverOf = (registry: unknown) => (registry as Inputs["registry"])?.server;
    const isSame = property === "registry" && serverOf(oldValue) === serverOf(newValue);
    return isSame ? "nothing" : "update";
  },
  { "": { skipPush: false, buildOnPreview: false }, build: { context: ".", platform } },
);

/**
 * An image that the engine builds and, unless `skipPush` is set, pushes to a registry. Like the official provider, this
 * type does not notice that the engine has lost the image; see lib/checks/generations.ts.
 */
export const image: ResourceType<Inputs> = {
  ...compared,

  check(news) {
    const { build, ...inputs } = compared.check({ ...news, build: news.build ?? {} });
    const { imageName, registry, skipPush, buildOnPreview } = inputs;
    const { context, dockerfile = join(context, "Dockerfile") } = build;
    if (buildOnPreview) throw unsupported("buildOnPreview");
    if (!skipPush && !imageName.startsWith(`${registry?.server}/`)) {
      throw unsupported("a push unless imageName starts with registry.server");
    }
    const contextDigest = digestFiles({ folder: context, dockerfile });
    return { ...inputs, build: { ...build, dockerfile, contextDigest } };
  },

  async apply(inputs, { log, signal }) {
    const { imageName, registry, build, skipPush } = inputs;
    const files = { folder: build.context, dockerfile: build.dockerfile };
    const options = { ...build, name: imageName, signal };
    const id = await buildImage(files, options, (step) => log("info", step, true));
    return {
      id: imageName,
      baseImageName: imageName,
      context: build.context,
      dockerfile: relative(build.context, build.dockerfile),
      platform: build.platform,
      registryServer: registry?.server ?? "",
      repoDigest: registry && !skipPush ? await push(imageName, registry, signal) : id,
      // The official provider compares new inputs with this copy.
      __inputs: markAsSecret(inputs),
    };
  },

  // No `delete`: other stacks and containers can use the image.
};

/** Returns the image's name in the registry with its digest. */
async function push(
  imageName: string,
  { server, username, password }: NonNullable<Inputs["registry"]>,
  abortSignal: AbortSignal,
): Promise<string> {
  const authconfig = { username, password, serveraddress: server };
  const response = await connectDocker().getImage(imageName).push({ authconfig, abortSignal });
  let digest: string | undefined;
  let reason = "the engine gave no digest";
  await followProgress(response, ({ errorDetail, aux, status = "" }: PushMessage) => {
    reason = errorDetail?.message ?? reason;
    // With the containerd image store, only the status text has the digest.
    digest ??= aux?.Digest ?? /: digest: (sha256:\w+)/.exec(status)?.[1];
  });
  if (digest === undefined) throw new Error(`push of ${imageName} failed: ${reason}`);
  return `${imageName.replace(/:[^:/]+$/, "")}@${digest}`;
}

interface PushMessage {
  errorDetail?: { message: string };
  status?: string;
  aux?: { Digest?: string };
}

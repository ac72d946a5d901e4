/** Builds images with `docker build`. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { listBases, pullAgain } from "./baseImages";
import { connectDocker } from "./connect";
import { runDocker } from "./dockerCli";
import type { BuildFiles } from "./dockerignore";

export interface BuildOptions {
  /** The image's name. */
  name: string;
  args?: Record<string, string>;
  /** Files that single steps can mount, by id. Neither the image nor its history has them. */
  secrets?: Record<string, string>;
  labels?: Record<string, string>;
  platform?: string;
  target?: string;
  network?: string;
  addHosts?: string[];
  signal?: AbortSignal;
  /** Whether the build uses neither its cache nor old base images. */
  isFresh?: boolean;
  /** Ids of the base images that this program built. No registry has newer ones. */
  built?: string[];
  /** Called with a problem that does not stop the build. */
  warn?: (message: string) => void;
}

/** Docker's CLI would take these build arguments for its own settings if they were in its environment. None is secret. */
const SETTINGS = ["DOCKER_CONFIG", "DOCKER_CONTEXT", "DOCKER_HOST", "HOME", "PATH"];

/** The option that gives a build an argument. Docker reads the values of most from the environment, see below. */
function toOption(name: string, value: string): string {
  return `--build-arg=${name}${SETTINGS.includes(name) ? `=${value}` : ""}`;
}

/**
 * Builds an image.
 *
 * @param onStep called with each step that starts, such as `[2/4] RUN npm ci`
 * @returns the image's id
 * @throws with the step that failed and the end of its output
 */
export async function buildImage(
  { folder, dockerfile }: BuildFiles,
  options: BuildOptions,
  onStep: (step: string) => void = () => undefined,
): Promise<string> {
  const { name, args = {}, secrets = {}, labels = {}, isFresh, signal, warn } = options;
  const { platform, target, network, addHosts } = options;
  if (isFresh) {
    const bases = listBases(readFileSync(dockerfile, "utf8"), args);
    await pullAgain(bases, { built: options.built, platform, signal, warn });
  }
  const words = [
    "build",
    "--progress=plain",
    `--tag=${name}`,
    `--file=${dockerfile}`,
    ...Object.entries({ platform, target, network, "add-host": addHosts }).flatMap(([option, it]) =>
      [it || []].flat().map((value) => `--${option}=${value}`),
    ),
    ...(isFresh ? ["--no-cache"] : []),
    // Docker reads the other values from the environment, because all users can see the arguments of a process.
    ...Object.entries(args).map(([name, value]) => toOption(name, value)),
    ...Object.keys(secrets).map((id) => `--secret=id=${id},env=${id}`),
    ...Object.entries(labels).map(([label, value]) => `--label=${label}=${value}`),
    resolve(folder),
  ];
  const env = {
    ...process.env,
    ...Object.fromEntries(Object.entries(args).filter(([arg]) => !SETTINGS.includes(arg))),
    ...secrets,
    DOCKER_BUILDKIT: "1",
    // They contain the time, so each build would give an image with another id.
    BUILDX_NO_DEFAULT_ATTESTATIONS: "1",
  };
  const onLine = (line: string) => {
    const [, step] = /^#\d+ (\[.*)/.exec(line) ?? [];
    if (step) onStep(step);
  };
  try {
    // The names of the steps contain the values of the arguments.
    await runDocker(words, { env, hidden: { ...args, ...secrets }, signal, onLine });
  } catch (error) {
    signal?.throwIfAborted();
    const { message } = error as Error;
    // After the progress, Docker repeats the failed step with the end of its output.
    const report = message.slice(message.indexOf("\n------\n") + 1);
    throw new Error(`build of ${name} failed:\n${report}`, { cause: error });
  }
  return (await connectDocker().getImage(name).inspect()).Id;
}

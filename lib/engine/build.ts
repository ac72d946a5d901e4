/** Builds images with `docker build`. */
import { resolve } from "node:path";
import { listBases, pullAgain } from "./baseImages";
import { connectDocker } from "./connect";
import { runDocker } from "./dockerCli";
import { readDockerfile } from "./dockerfile";
import type { BuildFiles } from "./dockerignore";

export interface BuildOptions {
  /** The image's name. */
  name: string;
  args?: Record<string, string>;
  /** Build secrets by id, which individual steps can mount. Neither the image nor its history contains them. */
  secrets?: Record<string, string>;
  labels?: Record<string, string>;
  platform?: string;
  target?: string;
  network?: string;
  addHosts?: string[];
  signal?: AbortSignal;
  /** Whether to build without the cache, and pull the base images first. */
  isFresh?: boolean;
  /** Ids of the base images that this program built. No registry has newer ones. */
  built?: string[];
  /** Called with a problem that does not stop the build. */
  warn?: (message: string) => void;
}

/** Build arguments that would configure Docker's CLI if they were passed in its environment. None is secret. */
const CLI_VARIABLES = ["DOCKER_CONFIG", "DOCKER_CONTEXT", "DOCKER_HOST", "HOME", "PATH"];

/** Formats a `--build-arg` option. Without a value, Docker reads the argument from the environment. */
function formatBuildArg(name: string, value: string): string {
  return `--build-arg=${name}${CLI_VARIABLES.includes(name) ? `=${value}` : ""}`;
}

/**
 * Builds an image.
 *
 * @param onStep called with each step that starts, such as `[2/4] RUN npm ci`
 * @returns the image's id
 * @throws with the failed step and the last lines of its output
 */
export async function buildImage(
  { folder, dockerfile }: BuildFiles,
  options: BuildOptions,
  onStep: (step: string) => void = () => undefined,
): Promise<string> {
  const { name, args = {}, secrets = {}, labels = {}, isFresh, signal, warn } = options;
  const { platform, target, network, addHosts } = options;
  if (isFresh) {
    const bases = listBases(readDockerfile(dockerfile), args);
    await pullAgain(bases, { built: options.built, platform, signal, warn });
  }
  const cliArgs = ["build", "--progress=plain", `--tag=${name}`, `--file=${dockerfile}`];
  if (platform) cliArgs.push(`--platform=${platform}`);
  if (target) cliArgs.push(`--target=${target}`);
  if (network) cliArgs.push(`--network=${network}`);
  for (const host of addHosts ?? []) cliArgs.push(`--add-host=${host}`);
  if (isFresh) cliArgs.push("--no-cache");
  // Values are passed in the environment where possible, because all users can see the arguments of a process.
  for (const [arg, value] of Object.entries(args)) cliArgs.push(formatBuildArg(arg, value));
  for (const id of Object.keys(secrets)) cliArgs.push(`--secret=id=${id},env=${id}`);
  for (const [label, value] of Object.entries(labels)) cliArgs.push(`--label=${label}=${value}`);
  cliArgs.push(resolve(folder));
  const env = {
    ...process.env,
    ...Object.fromEntries(Object.entries(args).filter(([arg]) => !CLI_VARIABLES.includes(arg))),
    ...secrets,
    DOCKER_BUILDKIT: "1",
    // Attestations contain a timestamp, so every build would produce a new image id.
    BUILDX_NO_DEFAULT_ATTESTATIONS: "1",
  };
  const onLine = (line: string) => {
    const [, step] = /^#\d+ (\[.*)/.exec(line) ?? [];
    if (step) onStep(step);
  };
  try {
    // The names of the steps contain the values of the build arguments, so the values are masked.
    await runDocker(cliArgs, { env, hidden: { ...args, ...secrets }, signal, onLine });
  } catch (error) {
    signal?.throwIfAborted();
    const { message } = error as Error;
    // After the progress output, Docker repeats the failed step with its last lines.
    const report = message.slice(message.indexOf("\n------\n") + 1);
    throw new Error(`build of ${name} failed:\n${report}`, { cause: error });
  }
  return (await connectDocker().getImage(name).inspect()).Id;
}

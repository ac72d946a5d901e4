import { command } from "./cli/command";
import { baseImage } from "./setup/baseImage";
import { findCli } from "./launcher/findCli";
import { cliPlugins } from "./setup/cliPlugins";
import { dockerEngine } from "./setup/dockerEngine";
import { provideDockerProvider } from "./setup/dockerProvider";
import { prebuildImages } from "./setup/earlyImages";
import { pulumiCli, replaceFallbackCli } from "./setup/pulumiCli";
import { completeSetupStep, type SetupStep } from "./setup/step";

/**
 * Runs all setup steps. The engine and the base image come from different servers than the CLI, so the two sequences
 * run in parallel.
 *
 * @param stack the stack that is deployed next
 * @throws with the steps that failed and the command that helps
 */
export async function setUp(stack?: string): Promise<void> {
  const inOrder = async (...steps: SetupStep[]) => {
    for (const step of steps) await completeSetupStep(step);
  };
  // A user without access to the engine learns that at once, and not after the CLI has been installed.
  await dockerEngine.check();
  const buildImagesEarly =
    stack !== undefined && !findCli() ? () => prebuildImages(stack) : undefined;
  const results = await Promise.allSettled([
    inOrder(dockerEngine, baseImage, cliPlugins).then(buildImagesEarly),
    replaceFallbackCli()
      .then(() => inOrder(pulumiCli))
      .then(provideDockerProvider),
  ]);
  const failures = results.filter((result) => result.status === "rejected");
  if (failures.length === 0) return;
  throw new Error(failures.map(({ reason }) => (reason as Error).message).join("\n"));
}

export default command({
  about: "Installs what is missing, and deploys nothing.",
  details:
    "Covers a Docker engine with its plugins, the base image, the Pulumi CLI and its Docker provider.",
  supports: "independent",
  touches: ["machine"],
  options: {},
  run: () => setUp(),
});

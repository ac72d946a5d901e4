import { dirname, join } from "node:path";
import { runCommand } from "../cli/command";
import {
  CLI_VERSION,
  findCli,
  formatInstallCommand,
  OFFICIAL_CLI_FOLDER,
  OFFLINE_CLI_FOLDER,
} from "../launcher/findCli";
import { hasFailedRecently, tryDownload } from "./download";
import { installCli } from "./installCli";
import { progress } from "./progress";
import { findOnPath, run } from "./programs";
import { compileCli } from "../offline/compileCli";
import { completeSetupStep, type SetupStep, type InstallMethod } from "./step";

const downloadCli = () =>
  installCli(join(OFFICIAL_CLI_FOLDER, "bin"), (folder) =>
    // With pipefail, a failed download fails the whole pipeline.
    run(["bash", "-o", "pipefail", "-c", formatInstallCommand(folder)]),
  );

const usesFallback = () => dirname(findCli() ?? "") === OFFLINE_CLI_FOLDER;

/** Tries again to get the official CLI, which then takes precedence over the compiled one. */
export async function replaceFallbackCli(): Promise<void> {
  const name = `pulumi-${CLI_VERSION}`;
  if (!usesFallback() || hasFailedRecently(name)) return;
  await progress.during("Pulumi CLI", "try the download again", () =>
    tryDownload(name, downloadCli),
  );
}

export const pulumiCli: SetupStep = {
  name: "Pulumi CLI",
  async check() {
    if (usesFallback()) return `${CLI_VERSION}, compiled without cloud support`;
    return findCli() ? CLI_VERSION : undefined;
  },
  async methods() {
    const download: InstallMethod = {
      description: `download ${CLI_VERSION}`,
      run: downloadCli,
    };
    const compile: InstallMethod = {
      description: "compile it without cloud support, because the download failed",
      run: () => installCli(OFFLINE_CLI_FOLDER, compileCli),
    };
    return findOnPath("go") ? [download, compile] : [download];
  },
  help:
    "the download needs curl and access to get.pulumi.com; otherwise install Go 1.27 or newer " +
    "(https://go.dev/dl/), so that the CLI can be compiled, then run the same command again",
};

// `npx pulumi` runs this if the CLI is missing.
if (require.main === module) runCommand(() => completeSetupStep(pulumiCli));

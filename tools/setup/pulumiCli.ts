import { runCommand } from "../cli/command";
import { CLI_VERSION, findCli, INSTALL_CLI_COMMAND } from "../launcher/findCli";
import { findOnPath, run } from "./programs";
import { compileCli } from "../offline/compileCli";
import { completeSetupStep, type SetupStep, type InstallMethod } from "./step";

export const pulumiCli: SetupStep = {
  name: "Pulumi CLI",
  check: async () => (findCli() ? CLI_VERSION : undefined),
  async methods() {
    const download: InstallMethod = {
      description: `download ${CLI_VERSION}`,
      // With pipefail, a failed download fails the whole pipeline.
      run: () => run(["bash", "-o", "pipefail", "-c", INSTALL_CLI_COMMAND]),
    };
    const compile: InstallMethod = {
      description: "compile it without cloud support, because the download failed",
      run: compileCli,
    };
    return findOnPath("go") ? [download, compile] : [download];
  },
  help:
    "the download needs curl and access to get.pulumi.com; otherwise install Go 1.21 or newer " +
    "(https://go.dev/dl/), so that the CLI can be compiled, then run the same command again",
};

// `npx pulumi` runs this if the CLI is missing.
if (require.main === module) runCommand(() => completeSetupStep(pulumiCli));

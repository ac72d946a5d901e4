/**
 * Finds the Pulumi CLI. The official CLI is in ~/.pulumi, which other projects share. Where it cannot be downloaded,
 * the setup compiles an offline CLI, which supports neither cloud backends nor cloud secrets providers.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pulumiHome } from "../../lib/pulumi/internals/files";
import { cache } from "../setup/paths";

const goMod = readFileSync(join(__dirname, "../offline/pulumi-cli/go.mod"), "utf8");
export const [, CLI_VERSION] = /pulumi\/pkg\/v3 v(\S+)/.exec(goMod)!;

const OFFICIAL_FOLDER = join(pulumiHome, "versions", CLI_VERSION);
export const OFFLINE_CLI_FOLDER = join(cache, `pulumi-${CLI_VERSION}`);

/** The command that installs the official CLI. */
export const INSTALL_CLI_COMMAND =
  "curl -fsSL --connect-timeout 10 https://get.pulumi.com | " +
  `sh -s -- --no-edit-path --version ${CLI_VERSION} --install-root '${OFFICIAL_FOLDER}'`;

/** The path of the CLI; undefined if none is installed. */
export const findCli = (): string | undefined =>
  [join(OFFICIAL_FOLDER, "bin/pulumi"), join(OFFLINE_CLI_FOLDER, "pulumi")].find((file) =>
    existsSync(file),
  );

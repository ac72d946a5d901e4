/**
 * Finds the Pulumi CLI. The official CLI is in ~/.pulumi, which other projects share. Where it cannot be downloaded,
 * the setup compiles an offline CLI, which supports neither cloud backends nor cloud secrets providers.
 */
import { existsSync, lstatSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pulumiHome } from "../../lib/pulumi/internals/files";
import { cache } from "../setup/paths";

const goMod = readFileSync(join(__dirname, "../offline/pulumi-cli/go.mod"), "utf8");
export const [, CLI_VERSION] = /pulumi\/pkg\/v3 v(\S+)/.exec(goMod)!;

export const OFFICIAL_CLI_FOLDER = join(pulumiHome, "versions", CLI_VERSION);
export const OFFLINE_CLI_FOLDER = join(cache, `pulumi-${CLI_VERSION}`);

/** The command that installs the official CLI in `folder/bin`. */
export const formatInstallCommand = (folder = OFFICIAL_CLI_FOLDER) =>
  "curl -fsSL --connect-timeout 10 https://get.pulumi.com | " +
  `sh -s -- --no-edit-path --version ${CLI_VERSION} --install-root '${folder}'`;

/**
 * Whether a folder has a complete CLI. Pulumi's installer copies the programs one by one, so an interruption can leave a
 * truncated CLI without its language host. A link is the user's, and its language host can be elsewhere.
 */
export function hasCli(folder: string): boolean {
  const cli = join(folder, "pulumi");
  return (
    existsSync(cli) && (existsSync(`${cli}-language-nodejs`) || lstatSync(cli).isSymbolicLink())
  );
}

/** The path of the CLI; undefined if none is installed. */
export function findCli(): string | undefined {
  const folder = [join(OFFICIAL_CLI_FOLDER, "bin"), OFFLINE_CLI_FOLDER].find(hasCli);
  return folder && join(folder, "pulumi");
}

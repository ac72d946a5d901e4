/**
 * Finds the Pulumi CLI. The official one is in ~/.pulumi, which other projects share. Where it cannot be downloaded, the
 * set-up compiles a small one, which has no states and secrets in clouds.
 */
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { pulumiHome } from "../../lib/settings/pulumiFiles";
import { cache } from "../setup/paths";

const modules = readFileSync(join(__dirname, "../offline/pulumi-cli/go.mod"), "utf8");
export const [, CLI_VERSION] = /pulumi\/pkg\/v3 v(\S+)/.exec(modules)!;

const OFFICIAL = join(pulumiHome, "versions", CLI_VERSION);
export const SMALL = join(cache, `pulumi-${CLI_VERSION}`);

/** The command that installs the official one. */
export const INSTALL =
  "curl -fsSL --connect-timeout 10 https://get.pulumi.com | " +
  `sh -s -- --no-edit-path --version ${CLI_VERSION} --install-root '${OFFICIAL}'`;

/** The program, if there is one. */
export const findCli = (): string | undefined =>
  [join(OFFICIAL, "bin/pulumi"), join(SMALL, "pulumi")].find((file) => existsSync(file));

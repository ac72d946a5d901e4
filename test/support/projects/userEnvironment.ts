import { existsSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { findCli } from "../../../tools/launcher/findCli";

/** The PATH without `pulumi`, which `npm test` adds from this checkout and which the machine may have installed. */
const pathWithoutCli = () =>
  process.env
    .PATH!.split(delimiter)
    .filter((folder) => !existsSync(join(folder, "pulumi")) || existsSync(join(folder, "node")))
    .join(delimiter);

/** The PATH of a user who has installed Pulumi: the CLI in `PLAIN_PULUMI`, or else the one of `npx pulumi`. */
export const pathWithCli = () =>
  [dirname(process.env.PLAIN_PULUMI ?? findCli()!), pathWithoutCli()].join(delimiter);

/**
 * The environment of a user who types commands in a project with the installed package.
 *
 * @param home folder for the user's credentials and state
 */
export const userEnvironment = (home: string): NodeJS.ProcessEnv => ({
  ...process.env,
  PATH: pathWithoutCli(),
  // Hides a `pulumi login` of this machine.
  PULUMI_CREDENTIALS_PATH: home,
  // `npm test` passes on the setting of .npmrc, which is only for the commands of a clone.
  npm_config_package: undefined,
  npm_config_prefer_offline: "true",
  XDG_STATE_HOME: join(home, "state"),
  // Skips the confirmation prompt of `npx pulumi up`.
  PULUMI_SKIP_CONFIRMATIONS: "true",
});

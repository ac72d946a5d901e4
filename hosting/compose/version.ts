/** The versions of Docker Compose and the other plugins of Docker's CLI. */
import { ignoreErrors, ignoreInaccessible, ProgramFailed } from "../../lib/engine/errors";
import { spawnAsync } from "../../lib/engine/spawnAsync";
import { composeEnv } from "./read";

/** The first version of Compose that supports inline `content` for configs. */
const MIN_VERSION = "2.23.1";

/** Stands for the version of a plugin that was built without a version number, as on conda-forge. */
const UNKNOWN_VERSION = "of unknown version";

/** @returns the number in the output of a plugin's `version` command, without suffixes such as Debian's `-4` */
export function parseVersion(output: string): string {
  const number = /\d+(\.\d+)+/.exec(output)?.[0];
  // Without a number, Compose prints `dev`, and buildx `v0.0.0+unknown`.
  return number === undefined || number === "0.0.0" ? UNKNOWN_VERSION : number;
}

/** An unknown version counts as new: such builds come from the current sources. */
export const isOlder = (version: string, other: string): boolean =>
  version !== UNKNOWN_VERSION && version.localeCompare(other, "en", { numeric: true }) < 0;

export const isTooOld = (version: string): boolean => isOlder(version, MIN_VERSION);

/** @returns a problem if Docker Compose is missing (an empty version) or too old to run the site */
export function checkComposeVersion(version: string): string[] {
  if (!isTooOld(version)) return [];
  const problem = version ? `${version} is too old` : "is missing";
  const reason = `app: Docker Compose ${problem}, expected ${MIN_VERSION} or newer`;
  return [`${reason}; to install it for your user, run: npx scaling-lab setup`];
}

/** @returns the version of a plugin; empty if Docker's CLI does not find it */
export async function readVersion(plugin: "compose" | "buildx" = "compose"): Promise<string> {
  const command = ["docker", plugin, "version"];
  // Ctrl-C must stop this process too: an interrupted plugin would count as missing.
  const output = await spawnAsync(command, { env: composeEnv(), detached: false })
    .catch(ignoreErrors(ProgramFailed))
    .catch(ignoreInaccessible);
  return output === undefined ? "" : parseVersion(output);
}

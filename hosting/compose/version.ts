/** The versions of Docker Compose and the other plugins of Docker's CLI. */
import { runAside } from "../../lib/engine/spawnAsync";
import { composeEnv } from "./read";

/** The first version that takes the content of a container's files from the model. */
const OLDEST = "2.23.1";

/** The version of a plugin that was built without its number, such as those of conda-forge. */
export const UNKNOWN_VERSION = "of unknown version";

/** @returns the number in the output of a plugin's command `version`, without additions such as Debian's `-4` */
export function parseVersion(output: string): string {
  const number = /\d+(\.\d+)+/.exec(output)?.[0];
  // Without a number, Compose prints `dev`, and buildx `v0.0.0+unknown`.
  return number === undefined || number === "0.0.0" ? UNKNOWN_VERSION : number;
}

/** An unknown version counts as new: such builds come from the current sources. */
export const isOlder = (version: string, other: string): boolean =>
  version !== UNKNOWN_VERSION && version.localeCompare(other, "en", { numeric: true }) < 0;

export const isTooOld = (version: string): boolean => isOlder(version, OLDEST);

/** @returns a text if this version of Docker Compose cannot run the site, or if there is none */
export function refuseVersion(version: string): string[] {
  if (!isTooOld(version)) return [];
  const found = version ? `${version} is too old` : "is missing";
  const reason = `app: Docker Compose ${found}, expected ${OLDEST} or newer`;
  return [`${reason}; to install it for your user, run: npx scaling-lab setup`];
}

/** @returns the version of a plugin; empty if Docker's CLI does not find it */
export function readVersion(plugin: "compose" | "buildx" = "compose"): Promise<string> {
  const words = ["docker", plugin, "version"];
  // Ctrl-C must stop this process too: an interrupted plugin would count as missing.
  return runAside(words, { env: composeEnv(), detached: false }).then(parseVersion, () => "");
}

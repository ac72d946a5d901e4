import { homedir } from "node:os";
import { join } from "node:path";

/** The folder for this package's logs and other files that all of a user's projects share. */
export const cache = join(
  process.env.XDG_CACHE_HOME || join(homedir(), ".cache"),
  "dynamic-scaling-lab",
);

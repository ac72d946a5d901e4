import { homedir } from "node:os";
import { join } from "node:path";

/** Logs and other files of this package that all projects of a user share. */
export const cache = join(
  process.env.XDG_CACHE_HOME || join(homedir(), ".cache"),
  "dynamic-scaling-lab",
);

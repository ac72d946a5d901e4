/** Whether a project runs the package's Pulumi program, or the user's. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { readProjectFile } from "../../lib/settings/pulumiFiles";
import { isPackage, project } from "../setup/paths";

/** `require("dynamic-scaling-lab").program`, or `program` among the names that a line imports from the package. */
const USES_PACKAGE_PROGRAM = /scaling-lab["']\)\.program\b|\bprogram\b.*\}.*scaling-lab["']/;

/** Whether a project with the installed package runs the package's program, as after `init`, rather than the user's. */
export function runsPackageProgram(folder: string): boolean {
  const { main } = readProjectFile(folder);
  if (main?.includes("scaling-lab")) return true;
  const files = (main ? [main] : ["index.ts", "index.js"]).map((file) => join(folder, file));
  return files.some(
    (file) =>
      existsSync(file) &&
      statSync(file).isFile() &&
      USES_PACKAGE_PROGRAM.test(readFileSync(file, "utf8")),
  );
}

export const isUserProgram = () => isPackage && !runsPackageProgram(project);

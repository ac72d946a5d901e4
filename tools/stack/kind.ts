/** Which kind of project a command is about to work on. */
import { existsSync, readFileSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { findComposeFile, type ComposeFile } from "../../hosting/compose/read";
import { isSite } from "../../lib/state/stackState";
import { readProjectFile } from "../../lib/settings/pulumiFiles";
import type { Kind } from "../cli/scope";
import { findCli } from "../launcher/findCli";
import { FIRST_STACK, isPackage, project } from "../setup/paths";
import type { StackChooser } from "./chooser";
import { readSetting } from "./stackConfig";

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

/**
 * The kind that a stack has deployed; undefined if it has no site.
 *
 * @param types the types of the stack's resources
 */
export function decideDeployedKind(types: string[]): Kind | undefined {
  if (types.some(isSite)) return "program";
  if (types.some((type) => type.startsWith("lab:index:Swarm"))) return "swarm";
  if (types.includes("lab:index:ComposeProject")) return "compose";
  return types.some((type) => type.startsWith("lab:")) ? "lab" : undefined;
}

const isUserProgram = () => isPackage && !runsPackageProgram(project);

/** The compose file that a stack's setting `app` names; undefined if it names none. */
export function findComposeFileOf(stack: string): ComposeFile | undefined {
  const app = readSetting(stack, "app");
  return app === "" ? undefined : findComposeFile(resolve(project, app));
}

/** The kind according to the project's files. Needs neither the Pulumi CLI nor access to the state. */
export function readConfiguredKind(stack = FIRST_STACK): Kind {
  if (isUserProgram()) return "program";
  if (readSetting(stack, "orchestrator") === "swarm") return "swarm";
  return findComposeFileOf(stack) ? "compose" : "lab";
}

/** The kind of a command's stack. Commands act on what is deployed, so the state takes precedence over the settings. */
export async function readKind(chooser: StackChooser): Promise<Kind> {
  // The launcher would create a state in the user's project, or install the CLI before `start` can do that in parallel.
  if (isUserProgram() || !findCli()) return readConfiguredKind(chooser.requested);
  const { stack, exists } = await chooser.find();
  const resources = exists ? await stack.readResources() : [];
  return decideDeployedKind(resources.map(({ type }) => type)) ?? readConfiguredKind(stack.name);
}

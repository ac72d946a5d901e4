/** Which kind of project a command is about to work on. */
import { resolve } from "node:path";
import { findComposeFile, type ComposeFile } from "../../hosting/compose/read";
import { isSite } from "../../lib/state/stackState";
import type { Kind } from "../cli/scope";
import { findCli } from "../launcher/findCli";
import { FIRST_STACK, project } from "../setup/paths";
import type { StackChooser } from "./chooser";
import { isUserProgram } from "./program";
import { readSetting } from "./stackConfig";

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

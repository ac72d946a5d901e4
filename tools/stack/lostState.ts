import { refuseLostState } from "../../lib/checks/lostState";
import { ignoreNoEngine } from "../../lib/engine/errors";
import { project } from "../setup/paths";
import { isUserProgram } from "./program";
import { readSetting } from "./stackConfig";

/** For a stack without a site in its state. @throws the same advice as `up`, if the engine has the site anyway */
export async function refuseUnrecordedSite(stack: string): Promise<void> {
  // Only your Pulumi program knows the names of its sites.
  if (isUserProgram()) return;
  const namePrefix = readSetting(stack, "namePrefix");
  await refuseLostState({ namePrefix, stack }, project).catch(ignoreNoEngine);
}

/** A site that exists only while a command needs it, in a separate stack of this clone. */
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { findFreePorts, findFreeSubnet } from "../lib/checks/freePorts";
import { connectDocker } from "../lib/engine/connect";
import { INTERRUPTIONS } from "../lib/engine/spawnAsync";
import { clean } from "../tools/clean";
import { PROGRAM } from "../tools/cli/command";
import { setUp } from "../tools/setup";
import { project, settingsOf, STATE } from "../tools/setup/paths";
import { capturePulumi, readPulumi } from "../tools/stack/runPulumi";
import { writeStackConfig } from "../tools/stack/stackConfig";
import { update } from "../tools/stack/update";

/** The stack outputs that the commands use. */
export interface TemporarySite {
  url: string;
  nodeUrls: string[];
}

type Settings = Record<string, string | number>;

/** Changes settings of a stack, and deploys it. */
export function deploy(stack: string, settings: Settings): Promise<void> {
  for (const [key, value] of Object.entries(settings)) writeStackConfig(stack, key, String(value));
  return update(stack, () => undefined);
}

/**
 * Runs the setup, deploys a site and runs `work`. Removes the site afterwards, even after a failure.
 *
 * @param stack name of the stack, from which the default `namePrefix` is derived
 * @param work gets a signal that aborts on Ctrl-C
 */
export async function withTemporarySite<T>(
  stack: string,
  settings: Settings,
  work: (site: TemporarySite, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  // The site has a separate state, so that a new clone still creates its first stack automatically.
  const folder = join(project, STATE, stack);
  if (existsSync(settingsOf(stack)) && !existsSync(folder)) {
    throw new Error(
      `this command needs the stack name ${stack} for a temporary site, but ${settingsOf(stack)} exists. ` +
        `Rename that stack with: npx pulumi stack rename NAME --stack ${stack}`,
    );
  }
  await setUp();
  const interruption = new AbortController();
  const { signal } = interruption;
  const stop = () => interruption.abort(new Error("Interrupted. The lab was removed."));
  for (const name of INTERRUPTIONS) process.on(name, stop);
  const backendEnv = {
    PULUMI_BACKEND_URL: pathToFileURL(folder).href,
    PULUMI_CONFIG_PASSPHRASE: "",
  };
  Object.assign(process.env, backendEnv);
  const remove = async () => {
    const hasStack = (readPulumi("stack", "ls") as object[]).length > 0;
    // If the removal is interrupted, running the same command again completes it.
    const retryCommand = [PROGRAM, ...process.argv.slice(2)].join(" ");
    if (hasStack) {
      console.log(`Removing the site ${stack}`);
      await clean(stack, "", retryCommand, () => undefined);
    }
    // The folder is removed last, because it marks the settings file as belonging to a temporary site.
    for (const path of [settingsOf(stack), folder]) rmSync(path, { recursive: true, force: true });
  };
  // Clean up after an earlier run that was killed.
  if (existsSync(folder)) await remove();
  mkdirSync(folder, { recursive: true });
  try {
    await capturePulumi(["stack", "init", stack, "--no-select"]);
    const { namePrefix = `${stack}-` } = settings;
    const ports = await findFreePorts(String(namePrefix));
    const subnet = await findFreeSubnet(connectDocker(), String(namePrefix));
    console.log(`Deploying the site ${stack}`);
    await deploy(stack, { namePrefix, subnet, ...ports, ...settings });
    return await work(readPulumi("stack", "output", "--stack", stack) as TemporarySite, signal);
  } finally {
    await remove();
    // After Ctrl-C, the errors of interrupted steps do not matter.
    signal.throwIfAborted();
  }
}

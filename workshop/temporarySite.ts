/** A site that exists only while a command needs it: a stack of its own in this clone. */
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
import { askPulumi, readPulumi } from "../tools/stack/runPulumi";
import { writeConfig } from "../tools/stack/stackConfig";
import { update } from "../tools/stack/update";

/** The outputs that are used here. */
export interface TemporarySite {
  url: string;
  nodeUrls: string[];
}

type Settings = Record<string, string | number>;

/** Changes settings of a stack, and deploys it. */
export function deploy(stack: string, settings: Settings): Promise<void> {
  for (const [key, value] of Object.entries(settings)) writeConfig(stack, key, String(value));
  return update(stack, () => undefined);
}

/**
 * Installs what a new clone lacks, and deploys a site. Removes it when the work has ended or failed.
 *
 * @param stack its name, and without the setting `namePrefix` the beginning of its containers' names
 * @param work gets a signal that aborts after Ctrl-C
 */
export async function withSite<T>(
  stack: string,
  settings: Settings,
  work: (site: TemporarySite, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  // A state of its own, so that a new clone still creates its first stack by itself.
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
  const own = { PULUMI_BACKEND_URL: pathToFileURL(folder).href, PULUMI_CONFIG_PASSPHRASE: "" };
  Object.assign(process.env, own);
  const remove = async () => {
    const isThere = (readPulumi("stack", "ls") as object[]).length > 0;
    // If it is interrupted, the same command begins with it.
    const way = [PROGRAM, ...process.argv.slice(2)].join(" ");
    if (isThere) {
      console.log(`Removing the site ${stack}`);
      await clean(stack, "", way, () => undefined);
    }
    // The folder goes last, because it shows that the settings are those of a temporary site.
    for (const path of [settingsOf(stack), folder]) rmSync(path, { recursive: true, force: true });
  };
  // An earlier command was killed.
  if (existsSync(folder)) await remove();
  mkdirSync(folder, { recursive: true });
  try {
    await askPulumi(["stack", "init", stack, "--no-select"]);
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

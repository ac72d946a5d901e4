/** A site that exists only while a command needs it, in a separate stack of this clone. */
import { existsSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { findFreePorts, findFreeSubnet } from "../lib/checks/freePorts";
import { connectDocker } from "../lib/engine/connect";
import { clean } from "../tools/clean";
import { PROGRAM } from "../tools/cli/command";
import type { CommandContext } from "../tools/cli/context";
import { setUp } from "../tools/setup";
import { project, settingsOf, STATE } from "../tools/setup/paths";
import { listStacks } from "../tools/stack/chooser";
import { runPulumi } from "../tools/stack/runPulumi";
import type { Stack } from "../tools/stack/stack";
import { writeStackConfig } from "../tools/stack/stackConfig";

/** The stack outputs that the commands use. */
export interface TemporarySite {
  url: string;
  nodeUrls: string[];
}

type Settings = Record<string, string | number>;

/** Changes settings of a stack, and deploys it. */
export function deploy(stack: Stack, settings: Settings): Promise<void> {
  for (const [key, value] of Object.entries(settings))
    writeStackConfig(stack.name, key, String(value));
  return stack.up({ onEvent: () => undefined });
}

/**
 * Runs the setup, deploys a site and runs `work`. Removes the site afterwards, even after a failure.
 *
 * @param stack its name also gives the default `namePrefix`
 * @param work gets a signal that aborts on Ctrl-C
 */
export async function withTemporarySite<T>(
  { catchInterruptions }: CommandContext,
  stack: Stack,
  settings: Settings,
  work: (site: TemporarySite, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { name } = stack;
  // The site has a separate state, so that a new clone still creates its first stack automatically.
  const folder = join(project, STATE, name);
  if (existsSync(settingsOf(name)) && !existsSync(folder)) {
    throw new Error(
      `this command needs the stack name ${name} for a temporary site, but ${settingsOf(name)} exists. ` +
        `Rename that stack with: npx pulumi stack rename NAME --stack ${name}`,
    );
  }
  await setUp();
  const signal = catchInterruptions();
  const backendEnv = {
    PULUMI_BACKEND_URL: pathToFileURL(folder).href,
    PULUMI_CONFIG_PASSPHRASE: "",
  };
  Object.assign(process.env, backendEnv);
  const remove = async () => {
    const hasStack = (await listStacks()).length > 0;
    // If the removal is interrupted, running the same command again completes it.
    const retryCommand = [PROGRAM, ...process.argv.slice(2)].join(" ");
    if (hasStack) {
      console.log(`Removing the site ${name}`);
      await clean(stack, "", retryCommand, () => undefined);
    }
    // The folder is removed last, because it marks the settings file as belonging to a temporary site.
    for (const path of [settingsOf(name), folder]) rmSync(path, { recursive: true, force: true });
  };
  // Clean up after an earlier run that was killed.
  if (existsSync(folder)) await remove();
  mkdirSync(folder, { recursive: true });
  try {
    await runPulumi(["stack", "init", name, "--no-select"]);
    const { namePrefix = `${name}-` } = settings;
    const ports = await findFreePorts(String(namePrefix));
    const subnet = await findFreeSubnet(connectDocker(), String(namePrefix));
    console.log(`Deploying the site ${name}`);
    await deploy(stack, { namePrefix, subnet, ...ports, ...settings });
    const outputs = await stack.run(["stack", "output", "--json"]);
    return await work(JSON.parse(outputs) as TemporarySite, signal);
  } finally {
    await remove();
    // After Ctrl-C, the errors of interrupted steps do not matter.
    throwIfInterrupted(signal);
  }
}

function throwIfInterrupted(signal: AbortSignal): void {
  if (signal.aborted) throw new Error("Interrupted. The lab was removed.");
}

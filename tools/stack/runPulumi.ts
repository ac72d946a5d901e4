/** Runs the Pulumi CLI through the launcher. */
import { execFileSync, spawn } from "node:child_process";
import { Interruption, spawnAsync, type SpawnAsyncOptions } from "../../lib/engine/spawnAsync";
import { project, launcher } from "../setup/paths";

/**
 * Runs the CLI in this terminal and waits for it to exit, even after Ctrl-C, so that it can stop its update cleanly and
 * unlock the stack.
 *
 * @throws if the CLI fails, after it has printed the reason; after Ctrl-C
 */
export async function runPulumi(...args: string[]): Promise<void> {
  let isInterrupted = false;
  const onInterrupt = () => {
    isInterrupted = true;
  };
  process.on("SIGINT", onInterrupt);
  try {
    const child = spawn(launcher, args, { cwd: project, stdio: "inherit" });
    const code = await new Promise((resolve, reject) =>
      child.on("close", resolve).on("error", reject),
    );
    if (isInterrupted) throw new Interruption();
    if (code !== 0) {
      throw new Error(`pulumi ${args[0]} did not succeed; its message above says why`);
    }
  } finally {
    process.off("SIGINT", onInterrupt);
  }
}

/** Runs the CLI and returns its output, parsed as JSON. */
export function readPulumi(...args: string[]): unknown {
  return JSON.parse(
    execFileSync(launcher, [...args, "--json"], { cwd: project, encoding: "utf8" }),
  );
}

/** Runs the CLI in the background and returns its output. Waits for it to exit even after an interruption. */
export const capturePulumi = (args: string[], options: SpawnAsyncOptions = {}): Promise<string> =>
  spawnAsync([launcher, ...args], { cwd: project, ...options });

import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { hasCli } from "../launcher/findCli";

/**
 * Installs a CLI in a temporary folder and renames the result, so that an interruption leaves no incomplete CLI.
 *
 * @param target the folder of the programs
 * @param install writes the programs into `bin` of the given folder
 */
export async function installCli(
  target: string,
  install: (folder: string) => Promise<unknown>,
): Promise<void> {
  mkdirSync(dirname(target), { recursive: true });
  const folder = mkdtempSync(`${target}-`);
  try {
    await install(folder);
    if (existsSync(target) && !hasCli(target)) rmSync(target, { recursive: true, force: true });
    renameSync(join(folder, "bin"), target);
  } catch (error) {
    // The rename fails if another setup has finished first.
    if (!hasCli(target)) throw error;
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The package of this checkout, packed and installed once for all tests of a run. */
import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { acquireLock } from "../jest/oneAtATime";
import { userEnvironment } from "./userEnvironment";

const checkout = resolve(__dirname, "../../..");
const run = promisify(execFile);

/** Creates the folder that the workers of this run share. */
export function createPackageFolder(): void {
  const folder = mkdtempSync(join(tmpdir(), "e2e-package-"));
  process.env.E2E_PACKAGE_FOLDER = folder;
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
}

/** Gives a folder what `npm install --save-dev` would create. Tests of the installation itself run that command. */
export async function copyInstalledPackage(folder: string): Promise<void> {
  const installed = join(process.env.E2E_PACKAGE_FOLDER!, "installed");
  const release = await acquireLock(installed);
  try {
    if (!existsSync(installed)) await install(installed);
  } finally {
    release();
  }
  await run("sh", ["-c", 'cp -a "$0"/* "$1"', installed, folder]);
}

/** The folder gets its name only when it is complete. */
async function install(folder: string): Promise<void> {
  const cwd = mkdtempSync(`${folder}-unfinished-`);
  const script = 'echo {} >package.json && npm install --save-dev "./$(npm pack --silent "$0")"';
  await run("sh", ["-c", script, checkout], { cwd, env: userEnvironment(cwd) });
  renameSync(cwd, folder);
}

/** Moves the site of a clone of this repository into the user's project, for `init --from`. */
import { cpSync, existsSync, readdirSync } from "node:fs";
import { isAbsolute, join, relative, resolve } from "node:path";
import { listLocks } from "../../lib/pulumi/internals/files";
import { readProjectFile } from "../../lib/settings/pulumiFiles";
import { PROGRAM } from "../cli/command";
import { UsageError } from "../cli/usageError";
import { keepState } from "../launcher/keepState";
import { STATE } from "../setup/paths";
import { readSetting, writeStackConfig } from "../stack/stackConfig";

/**
 * Copies the state, the passphrase and the settings of all stacks. The clone keeps its files.
 *
 * @param folder the user's project, which has the same project name as the clone
 * @returns names of the copied files and folders
 */
export function takeOverClone(clone: string, folder: string): string[] {
  const stacks = readdirSync(clone).flatMap((file) => /^Pulumi\.(.+)\.yaml$/.exec(file)?.[1] ?? []);
  const files = [STATE, ...stacks.map((stack) => `Pulumi.${stack}.yaml`)];
  for (const file of files) cpSync(join(clone, file), join(folder, file), { recursive: true });
  keepState(folder);
  for (const stack of stacks) {
    const app = readSetting(stack, "app", folder);
    if (!app || isAbsolute(app)) continue;
    // A relative path is resolved against the project's folder.
    writeStackConfig(stack, "app", relative(folder, resolve(clone, app)) || ".", folder);
  }
  return files;
}

/**
 * @returns the name of the clone's project
 * @throws UsageError if the folder has no state, or if an update is running there
 */
export function checkClone(clone: string): string {
  if (!existsSync(join(clone, "Pulumi.yaml")) || !existsSync(join(clone, STATE, ".pulumi"))) {
    throw new UsageError(`--from: got ${clone}, expected the clone that runs a site`);
  }
  if (listLocks(join(clone, STATE)).length > 0) {
    throw new UsageError(
      `${clone}: an update runs there, or was interrupted; finish it in that folder with: ${PROGRAM} repair`,
    );
  }
  return readProjectFile(clone).name;
}

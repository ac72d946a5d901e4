/** Folders of this program, of the project and of the user. */
import { existsSync } from "node:fs";
import { join, sep } from "node:path";
import { cache } from "../../lib/engine/cache";
import {
  findProjectFolder,
  readStackFile,
  stackFileOf,
  STATE,
} from "../../lib/settings/pulumiFiles";

export { cache, STATE };

/** The folder of this program: a checkout or an installed package. */
export const programFolder = join(__dirname, "..", "..");

/** Whether the program is a package in a project of the user. */
export const isPackage = programFolder.includes(`${sep}node_modules${sep}`);

/**
 * The folder with Pulumi.yaml, the stack files and the state. For a package, this is the nearest folder at or above the
 * working directory that has a Pulumi.yaml. Only `init` works without one.
 */
export const project = isPackage
  ? (findProjectFolder(process.cwd()) ?? process.cwd())
  : programFolder;

/** The file with the settings of a stack. */
export const settingsOf = (stack: string, folder = project): string => stackFileOf(stack, folder);

/** The program behind `npx pulumi`. */
export const launcher = join(programFolder, "tools/pulumi/bin/pulumi");

/** The stack of a fresh clone. */
export const FIRST_STACK = "dev";

/** Whether the secrets are encrypted with a private passphrase rather than the empty default. */
export function hasPassphrase(): boolean {
  const { PULUMI_CONFIG_PASSPHRASE, PULUMI_CONFIG_PASSPHRASE_FILE } = process.env;
  return (
    Boolean(PULUMI_CONFIG_PASSPHRASE || PULUMI_CONFIG_PASSPHRASE_FILE) ||
    existsSync(join(project, STATE, "passphrase"))
  );
}

/** Whether a key service encrypts the secrets of a stack. */
export const usesKeyService = (stack: string): boolean =>
  readStackFile(stack, project).secretsprovider?.includes("://") ?? false;

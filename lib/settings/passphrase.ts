/** A new project has the empty passphrase, so that it starts without a prompt. That passphrase protects nothing. */
import { chmodSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { matchesPassphrase } from "../pulumi/internals/salt";
import { STATE, type StackFile } from "./pulumiFiles";

/** A fixed salt for the empty passphrase. Otherwise, each computer's first command would change the stack file. */
export const PUBLIC_SALT = "v1:iAESp8Dr5WE=:v1:N8OiXCJn3BDokXmS:HBEXMbTp9LYEb6N+1reN+F81KKM18Q==";

/** Plain `pulumi` needs this command, and so does a shell that has exported the empty passphrase. */
export const EXPORT_PASSPHRASE = `export PULUMI_CONFIG_PASSPHRASE="$(cat ${STATE}/passphrase)"`;

export const CREATE_PASSPHRASE = `npx scaling-lab passphrase && ${EXPORT_PASSPHRASE}`;

/**
 * Whether anyone who has a stack's file or state can decrypt its secrets.
 *
 * @param env the environment of the Pulumi CLI
 */
export function hasPublicPassphrase(
  { encryptionsalt }: StackFile,
  env: NodeJS.ProcessEnv,
): boolean {
  const supplied = readPassphrase(env);
  // Pulumi itself refuses a passphrase that does not match, which saves deriving the key here.
  if (encryptionsalt === undefined || supplied) return false;
  if (encryptionsalt === PUBLIC_SALT) return true;
  // For the same reason, a salt in an unknown format is that of the supplied passphrase.
  return matchesPassphrase(encryptionsalt, "") ?? supplied === "";
}

/** @returns undefined if the user has typed it at Pulumi's prompt */
function readPassphrase(env: NodeJS.ProcessEnv): string | undefined {
  const { PULUMI_CONFIG_PASSPHRASE: passphrase, PULUMI_CONFIG_PASSPHRASE_FILE: file } = env;
  return passphrase ?? (file && existsSync(file) ? readFileSync(file, "utf8").trim() : undefined);
}

/** Pulumi's local state is world-readable. With the empty passphrase, any user could decrypt the gossip key in it. */
export function protectStateFolder(project: string): void {
  const folder = join(project, STATE);
  try {
    if (existsSync(folder)) chmodSync(folder, 0o700);
  } catch (error) {
    // The folder belongs to another user, who has chosen to share it.
    if (!["EPERM", "EROFS"].includes((error as NodeJS.ErrnoException).code!)) throw error;
  }
}

/** A new project has the empty passphrase, so that it starts without a prompt. That passphrase protects nothing. */
import { chmodSync, existsSync } from "node:fs";
import { join } from "node:path";
import { STATE, type StackFile } from "./pulumiFiles";

/** A fixed salt for the empty passphrase. Otherwise, each computer's first command would change the stack file. */
export const PUBLIC_SALT = "v1:iAESp8Dr5WE=:v1:N8OiXCJn3BDokXmS:HBEXMbTp9LYEb6N+1reN+F81KKM18Q==";

/** Whether anyone who has a stack's file can decrypt its secrets. */
export function hasPublicPassphrase(
  { encryptionsalt }: StackFile,
  env: NodeJS.ProcessEnv,
): boolean {
  if (encryptionsalt === undefined) return false;
  return encryptionsalt === PUBLIC_SALT || env.PULUMI_CONFIG_PASSPHRASE === "";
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

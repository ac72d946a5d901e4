/** Only its file permissions protect a state under the empty passphrase, and a remote backend has none of them. */
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { readLogin } from "../pulumi/internals/files";
import { CREATE_PASSPHRASE, EXPORT_PASSPHRASE, hasPublicPassphrase } from "./passphrase";
import { readProjectFile, readStackFile, STATE } from "./pulumiFiles";

/** The environment of `npx scaling-lab rollback`, which must work at any time. */
export const DURING_ROLLBACK = { SCALING_LAB_ROLLBACK: "1" };

/**
 * Refuses a stack whose state every reader of its backend could decrypt.
 *
 * @param folder the folder of Pulumi.yaml
 * @param env the environment of the Pulumi CLI
 */
export function findExposedState(stack: string, folder: string, env: NodeJS.ProcessEnv): string[] {
  const url = env.PULUMI_BACKEND_URL || readProjectFile(folder).backend?.url || readLogin() || "";
  // The rest of the URL can contain a password.
  const scheme = /^\w+:/.exec(url)?.[0];
  // Pulumi Cloud, which is also the default, controls who reads a stack.
  if (scheme === undefined || ["file:", "http:", "https:"].includes(scheme)) return [];
  if (env.SCALING_LAB_ROLLBACK || !hasPublicPassphrase(readStackFile(stack, folder), env))
    return [];
  const name = basename(stack);
  // `passphrase` does nothing in a project that has one.
  const remedy = existsSync(join(folder, STATE, "passphrase"))
    ? `npx pulumi stack change-secrets-provider passphrase --stack ${name} < ${STATE}/passphrase && ${EXPORT_PASSPHRASE}`
    : CREATE_PASSPHRASE;
  return [
    `passphrase: got the empty one for stack ${name}, with which every reader of the ${scheme} backend can decrypt the ` +
      `site's variables, expected a passphrase of your own; to encrypt the stack with one: ${remedy}`,
  ];
}

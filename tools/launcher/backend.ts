/** Finds the state, the passphrase and the selected stack of the project. */
import { chmodSync, existsSync, mkdirSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { hasStacks, readSelectedStack } from "../../lib/pulumi/internals/files";
import type { ProjectFile } from "../../lib/settings/pulumiFiles";
import { FIRST_STACK, project, STATE } from "../setup/paths";
import { keepState } from "./keepState";
import { quoteForShell } from "../../lib/text/quoteForShell";

export interface Backend {
  url: string;
  /** The same backend, as plain `pulumi` spells it. */
  plainUrl: string;
  /** Whether the backend is the project's `.pulumi-state`. */
  isLocal: boolean;
  /** Whether the project has a local state without any stack. */
  isNew: boolean;
  /** Where the project's passphrase is, if it has one. */
  passphraseFile: string;
}

/** Without this option, Pulumi writes a second file for each state. A kill can leave it empty, and then every command fails. */
const WITHOUT_METADATA = "?metadata=skip";

/** Creates the folder of a local state if necessary. */
export function openBackend(projectFile: ProjectFile): Backend {
  const { PULUMI_BACKEND_URL } = process.env;
  const otherUrl = PULUMI_BACKEND_URL || findOtherBackend(projectFile);
  const isLocal = !otherUrl;
  const inside = join(project, STATE);
  const folder = isLocal || existsSync(inside) ? openStateFolder(inside) : inside;
  const url = otherUrl || pathToFileURL(folder).href + WITHOUT_METADATA;
  return {
    url,
    plainUrl: PULUMI_BACKEND_URL || (projectFile.backend?.url ?? url),
    isLocal,
    isNew: isLocal && !hasStacks(folder),
    passphraseFile: join(folder, "passphrase"),
  };
}

/** The backend in Pulumi.yaml, unless it is the local default. */
function findOtherBackend({ backend }: ProjectFile): string | undefined {
  const url = backend?.url;
  if (url === undefined || url.split("?")[0] === `file://./${STATE}`) return undefined;
  return url.startsWith("file:") && !url.includes("?") ? url + WITHOUT_METADATA : url;
}

/** @returns the folder with the state, which other users must not read */
function openStateFolder(folder: string): string {
  try {
    mkdirSync(folder, { recursive: true });
    chmodSync(folder, 0o700);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "EACCES" && code !== "EPERM") throw error;
    throw new Error(
      `${STATE} belongs to another user, probably because a command ran with sudo. To use the site as this user, ` +
        `run: sudo chown -R ${userInfo().username} ${quoteForShell(project)} ~/.pulumi ~/.npm`,
      { cause: error },
    );
  }
  return keepState();
}

/** The variables that give Pulumi the project's passphrase, unless the user has set one. */
export function buildPassphraseEnv({ isLocal, passphraseFile }: Backend): NodeJS.ProcessEnv {
  const { PULUMI_CONFIG_PASSPHRASE: passphrase, PULUMI_CONFIG_PASSPHRASE_FILE: userFile } =
    process.env;
  // The README sets an empty passphrase for plain `pulumi`, which must not override the local state's passphrase file.
  if (passphrase || (passphrase === "" && !isLocal)) return {};
  const file = userFile ?? (existsSync(passphraseFile) ? passphraseFile : undefined);
  // If neither variable is set, Pulumi prompts for a passphrase.
  if (file === undefined) return { PULUMI_CONFIG_PASSPHRASE: "" };
  return { PULUMI_CONFIG_PASSPHRASE: undefined, PULUMI_CONFIG_PASSPHRASE_FILE: file };
}

/**
 * Finds the stack for a command without `--stack`, and the variables that make the CLI use it.
 *
 * @param folder the project folder as the user typed it
 */
export function findSelection(
  { isNew, plainUrl, url }: Backend,
  folder: string,
): { stack: string; env?: NodeJS.ProcessEnv } {
  if (process.env.PULUMI_STACK) return { stack: process.env.PULUMI_STACK };
  if (isNew) return { stack: FIRST_STACK, env: { PULUMI_STACK: FIRST_STACK } };
  const stack = readSelectedStack(folder, [url, plainUrl]) ?? FIRST_STACK;
  // The CLI misses the selection of plain `pulumi`, which spells the backend's URL differently.
  const isMissed = stack !== readSelectedStack(folder, [url]);
  return isMissed ? { stack, env: { PULUMI_STACK: stack } } : { stack };
}

/**
 * Keeps the state and the passphrase of a user's project outside its folder, because the application's web server may
 * serve that folder. `.pulumi-state` then holds only symlinks, which are dangling inside a container.
 */
import { cpSync, existsSync, lstatSync, mkdirSync, mkdtempSync, readdirSync } from "node:fs";
import { readlinkSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { userInfo } from "node:os";
import { basename, dirname, join } from "node:path";
import { removeDesktopFiles } from "../../lib/engine/strayFiles";
import { withLock } from "../../lib/engine/withLock";
import { listLocks } from "../../lib/pulumi/internals/files";
import { readProjectFile } from "../../lib/settings/pulumiFiles";
import { findStatesFolder } from "../../lib/state/localStack";
import { isPackage, project, STATE } from "../setup/paths";
import { quoteForShell } from "../../lib/text/quoteForShell";

/** Two commands that move the same files at once could delete the passphrase. */
const LOCK = ".moving.lock";

/**
 * Moves the contents of `.pulumi-state` out of the project, unless an update is running. A clone keeps them in place.
 *
 * @returns the folder with the state and the passphrase
 * @throws if the links lead to a folder that this user cannot read
 */
export function keepState(folder = project): string {
  const inside = join(folder, STATE);
  mkdirSync(inside, { recursive: true, mode: 0o700 });
  const state = join(inside, ".pulumi");
  // Pulumi mistakes files such as .DS_Store for locks and stacks, and fails to read them.
  removeDesktopFiles(state);
  if (!isPackage) return inside;
  if (isMoved(inside)) return findOutside(state);
  return withLock(join(inside, LOCK), () => moveOut(folder));
}

function isMoved(inside: string): boolean {
  const names = readdirSync(inside);
  if (!names.includes(".pulumi") || !names.every((name) => isLink(join(inside, name))))
    return false;
  const outside = findOutside(join(inside, ".pulumi"));
  return names.includes("passphrase") || !existsSync(join(outside, "passphrase"));
}

function findOutside(state: string): string {
  const outside = dirname(readlinkSync(state));
  if (!existsSync(state)) throw new Error(explainMissingState(outside));
  return outside;
}

/** @returns the folder with the state and the passphrase */
function moveOut(folder: string): string {
  const inside = join(folder, STATE);
  const state = join(inside, ".pulumi");
  if (!isLink(state)) {
    const moving = `${state}.moving`;
    // Resume a move that was interrupted.
    if (!existsSync(state) && existsSync(moving)) renameSync(moving, state);
    mkdirSync(state, { recursive: true });
    if (listLocks(inside).length > 0) return inside;
    const outside = createFolder(readProjectFile(folder).name ?? basename(folder));
    // After this rename, no other command can change the state.
    renameSync(state, moving);
    cpSync(moving, join(outside, ".pulumi"), { recursive: true });
    symlinkSync(join(outside, ".pulumi"), state);
  }
  const outside = findOutside(state);
  for (const name of readdirSync(inside)) {
    const path = join(inside, name);
    if (name === LOCK || isLink(path)) continue;
    // This also moves files that the user has put there, such as a colleague's passphrase.
    if (name !== ".pulumi.moving") cpSync(path, join(outside, name), { recursive: true });
    if (name !== "passphrase") rmSync(path, { recursive: true });
  }
  const passphrase = join(inside, "passphrase");
  if (existsSync(join(outside, "passphrase")) && !isLink(passphrase)) {
    const link = `${passphrase}.link`;
    rmSync(link, { force: true });
    symlinkSync(join(outside, "passphrase"), link);
    renameSync(link, passphrase);
  }
  return outside;
}

const isLink = (path: string) =>
  lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink() ?? false;

/** The random suffix keeps projects apart, and makes the path impossible to guess. */
function createFolder(name: string): string {
  const parent = findStatesFolder();
  mkdirSync(parent, { recursive: true, mode: 0o700 });
  return mkdtempSync(join(parent, `${name}-`));
}

const explainMissingState = (folder: string) =>
  `the state of this project is in ${folder}, on another machine or only for another user. Copy that folder in place of ` +
  `${STATE}. The next command moves it. From another machine:\n` +
  `  rm -r ${STATE} && scp -r MACHINE:${quoteForShell(folder)} ${STATE}\n` +
  `From another user, for example after sudo:\n` +
  `  rm -r ${STATE} && sudo cp -r ${quoteForShell(folder)} ${STATE} && sudo chown -R ${userInfo().username} ${STATE}\n` +
  `If the folder is lost, restore it from a backup. Without one, rename ${STATE}, and run: npx scaling-lab status`;

/**
 * Keeps the state and the passphrase of a user's project outside of its folder, because a web server of the application may
 * serve that folder. `.pulumi-state` then has only links, which lead nowhere in a container.
 */
import { cpSync, existsSync, lstatSync, mkdirSync, mkdtempSync, readdirSync } from "node:fs";
import { readlinkSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { homedir, userInfo } from "node:os";
import { basename, dirname, join } from "node:path";
import { isDesktopFile, removeDesktopFiles } from "../../lib/engine/strayFiles";
import { isPackage, project, STATE } from "../setup/paths";

/**
 * Moves what is in `.pulumi-state`, unless an update runs. A clone keeps its state in this folder.
 *
 * @returns the folder with the state and the passphrase
 * @throws if the links lead to a folder that this user cannot read
 */
export function keepState(folder = project): string {
  const inside = join(folder, STATE);
  mkdirSync(inside, { recursive: true, mode: 0o700 });
  const state = join(inside, ".pulumi");
  // Pulumi takes them for locks and stacks, and fails to read them.
  removeDesktopFiles(state);
  if (!isPackage) return inside;
  if (!isLink(state)) {
    const moving = `${state}.moving`;
    // Continues a move that was killed.
    if (!existsSync(state) && existsSync(moving)) renameSync(moving, state);
    mkdirSync(state, { recursive: true });
    if (listLocks(inside).length > 0) return inside;
    const outside = createFolder(basename(folder));
    // From now on, no command changes the state.
    renameSync(state, moving);
    cpSync(moving, join(outside, ".pulumi"), { recursive: true });
    symlinkSync(join(outside, ".pulumi"), state);
  }
  const outside = dirname(readlinkSync(state));
  if (!existsSync(state)) throw new Error(describeMissing(outside));
  for (const name of readdirSync(inside).filter((name) => !isLink(join(inside, name)))) {
    const path = join(inside, name);
    // Also what a person puts there, such as the passphrase of a colleague.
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

/** The random end of the name keeps projects apart, and nobody can guess it. */
function createFolder(name: string): string {
  const home = process.env.XDG_STATE_HOME || join(homedir(), ".local/state");
  const all = join(home, "dynamic-scaling-lab");
  mkdirSync(all, { recursive: true, mode: 0o700 });
  return mkdtempSync(join(all, `${name}-`));
}

/** The files with which running and interrupted updates lock their stacks, relative to the folder of all locks. */
export function listLocks(folder: string): string[] {
  const locks = join(folder, ".pulumi/locks");
  const found = existsSync(locks) ? readdirSync(locks, { recursive: true, encoding: "utf8" }) : [];
  return found.filter((file) => file.endsWith(".json") && !isDesktopFile(basename(file)));
}

const describeMissing = (folder: string) =>
  `the state of this project is in ${folder}, on another machine or only for another user. Copy that folder in place of ` +
  `${STATE}. The next command moves it. From another machine:\n` +
  `  rm -r ${STATE} && scp -r MACHINE:${folder} ${STATE}\n` +
  `From another user, for example after sudo:\n` +
  `  rm -r ${STATE} && sudo cp -r ${folder} ${STATE} && sudo chown -R ${userInfo().username} ${STATE}`;

/** Makes the copy of a version runnable: it gets its packages, and plugins that create nothing. */
import { existsSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { spawnAsync } from "../../lib/engine/spawnAsync";
import { formatDocument, projectFileOf, readDocument } from "../../lib/settings/pulumiFiles";
import { isPackage, programFolder } from "../setup/paths";
import { findProjectPrefix, findRoot } from "./git";

/** A version in a temporary folder. */
export interface Copy {
  /** The copy of the repository. */
  root: string;
  /** The project's folder in it. */
  cwd: string;
  /** The files that git ignores and that the current stack has been given, relative to the root. */
  suppliedFiles: string[];
}

/** The command that installs exactly the packages of a lock file. */
const INSTALLERS: Record<string, string> = {
  "package-lock.json": "npm ci --include=dev --ignore-scripts --allow-git=all",
  "pnpm-lock.yaml": "pnpm install --frozen-lockfile --prod=false --ignore-scripts",
};

const PACKAGE = "node_modules/dynamic-scaling-lab";

/** The project's folder and those above it, relative to the repository. A workspace has its packages in one of them. */
function listFoldersUpwards(): string[] {
  const folders = [join(findProjectPrefix(), ".")];
  while (folders.at(-1) !== ".") folders.push(dirname(folders.at(-1)!));
  return folders;
}

/** The lock files that the project can have, relative to the repository; the nearest first. */
export const listLockFiles = (): string[] =>
  listFoldersUpwards().flatMap((folder) =>
    Object.keys(INSTALLERS).map((name) => join(folder, name)),
  );

/**
 * Links the installed packages if they fit, and otherwise installs those of the version.
 *
 * @param haveSamePackages whether both versions have the same lock file. If not, neither gets links: the package's
 *   folder is an input of the images, and would differ.
 */
export async function providePackages({ root }: Copy, haveSamePackages: boolean): Promise<void> {
  const original = findRoot();
  const lockFile = listLockFiles().find((file) => existsSync(join(root, file)));
  const read = (folder: string) =>
    existsSync(join(folder, lockFile!)) && readFileSync(join(folder, lockFile!), "utf8");
  if (lockFile && !(haveSamePackages && read(root) === read(original))) {
    const [, command] = Object.entries(INSTALLERS).find(([name]) => lockFile.endsWith(name))!;
    await spawnAsync(command.split(" "), { cwd: join(root, dirname(lockFile)) });
    return;
  }
  for (const folder of listFoldersUpwards()) {
    const packages = join(folder, "node_modules");
    if (existsSync(join(original, packages))) {
      symlinkSync(join(original, packages), join(root, packages));
    }
  }
}

/**
 * Selects plugins with a dry-run mode. The official Docker plugin and the plugins of older versions would create
 * containers.
 *
 * @returns whether the version has such plugins itself
 */
export function usePlugins({ root, cwd }: Copy): boolean {
  const candidates = isPackage
    ? listFoldersUpwards().map((folder) => join(root, folder, PACKAGE))
    : [cwd];
  const own = candidates.find((folder) => existsSync(join(folder, "lib/engine/pretend.ts")));
  const folder = join(own ?? programFolder, "plugins");
  const file = projectFileOf(cwd);
  const document = readDocument(file);
  const providers = ["lab", "docker"].map((name) => ({ name, path: join(folder, name) }));
  document.set("plugins", { providers });
  writeFileSync(file, formatDocument(document));
  return own !== undefined;
}

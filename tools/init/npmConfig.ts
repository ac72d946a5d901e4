/** The `.npmrc` line without which npm 12 refuses to install this package from git in a new copy of the project. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";

interface LockedPackage {
  resolved?: string;
  dependencies?: Record<string, string>;
  devDependencies?: Record<string, string>;
}

/** The packages of a package-lock.json, by folder. The project itself has the empty key. */
export type LockedPackages = Record<string, LockedPackage | undefined>;

/**
 * The narrowest setting that installs the locked packages. `root` allows git only for the packages that package.json
 * names. It also applies to older versions of npm, which allow all by default.
 *
 * @returns undefined if no package comes from git
 */
export function chooseAllowGit(packages: LockedPackages): "root" | "all" | undefined {
  const fromGit = Object.keys(packages).filter((path) =>
    packages[path]?.resolved?.startsWith("git"),
  );
  if (fromGit.length === 0) return undefined;
  const { dependencies, devDependencies } = packages[""] ?? {};
  const named = Object.keys({ ...dependencies, ...devDependencies });
  const areDirect = fromGit.every((path) => named.includes(path.replace("node_modules/", "")));
  return areDirect ? "root" : "all";
}

/**
 * @param program folder of the installed package. The lock file and `.npmrc` are next to its `node_modules`, which is
 * above the project in a workspace
 * @returns undefined if the line is not needed, or if the user has chosen a value
 */
export function findMissingSetting(program: string): { file: string; line: string } | undefined {
  const root = dirname(dirname(program));
  const read = (name: string) =>
    existsSync(join(root, name)) ? readFileSync(join(root, name), "utf8") : "";
  const { packages = {} } = JSON.parse(read("package-lock.json") || "{}") as {
    packages?: LockedPackages;
  };
  const value = chooseAllowGit(packages);
  if (value === undefined || /^\s*allow-git\s*=/m.test(read(".npmrc"))) return undefined;
  return { file: relative("", join(root, ".npmrc")), line: `allow-git=${value}` };
}

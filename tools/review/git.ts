/** The two versions that a review compares, as git has them. */
import { execFileSync, spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { basename, join } from "node:path";
import { project } from "../setup/paths";

export interface GitRevision {
  /** The reference that the user gave, or `this checkout`. */
  name: string;
  /** Undefined for the working tree. */
  commit?: string;
}

/** A revision with its files. */
export interface GitVersion extends GitRevision {
  tree: string;
}

/** A file that differs between two versions. */
export interface ChangedFile {
  /** Relative to the root of the repository. */
  path: string;
  isSubmodule: boolean;
}

const SUBMODULE_MODE = "160000";

function git(args: string[], env = process.env): string {
  const options = { cwd: project, env, maxBuffer: 2 ** 28, stdio: "pipe" } as const;
  return execFileSync("git", args, { ...options, encoding: "utf8" }).replace(/\n$/, "");
}

/** A separate index leaves the user's staged changes untouched. */
const withIndexIn = (folder: string) => ({ ...process.env, GIT_INDEX_FILE: join(folder, "index") });

export const findRoot = (): string => git(["rev-parse", "--show-toplevel"]);

/** The project's folder within the repository: empty, or with a slash at its end. */
export const findProjectPrefix = (): string => git(["rev-parse", "--show-prefix"]);

/**
 * @param name undefined for the working tree
 * @param folder a temporary folder
 * @throws if there is no such commit
 */
export function resolveVersion(name: string | undefined, folder: string): GitVersion {
  if (name === undefined) {
    const env = withIndexIn(folder);
    git(["read-tree", "HEAD"], env);
    // Tracked and new files, but none that git ignores, such as the state.
    git(["-C", findRoot(), "add", "--all"], env);
    return { name: "this checkout", tree: git(["write-tree"], env) };
  }
  try {
    const commit = git([
      "rev-parse",
      "--verify",
      "--quiet",
      "--end-of-options",
      `${name}^{commit}`,
    ]);
    return { name, commit, tree: `${commit}^{tree}` };
  } catch (cause) {
    const message = `BASE, --head: got ${JSON.stringify(name)}, expected a commit, branch or tag of this repository`;
    throw new Error(message, { cause });
  }
}

/** Whether the base has changes that the head lacks. A comparison of their files shows these changes as undone. */
export function isBehind(head: GitVersion, base: GitVersion): boolean {
  const args = ["diff", "--quiet", `${head.commit ?? "HEAD"}...${base.commit}`];
  // Git exits with 128 if a shallow clone lacks the common ancestor.
  return spawnSync("git", args, { cwd: findRoot() }).status === 1;
}

export function listDifferentFiles(base: GitVersion, head: GitVersion): ChangedFile[] {
  const fields = git(["-C", findRoot(), "diff-tree", "-r", "-z", base.tree, head.tree]).split("\0");
  const files: ChangedFile[] = [];
  // Each file has two fields: `:MODE MODE ID ID STATUS`, and its path.
  for (let i = 0; i + 1 < fields.length; i += 2) {
    const modes = fields[i].slice(1).split(" ", 2);
    files.push({ path: fields[i + 1], isSubmodule: modes.includes(SUBMODULE_MODE) });
  }
  return files;
}

/** Names of the stacks that have a file in the project's folder. */
export function listStackFiles({ tree }: GitVersion): string[] {
  const names = git(["ls-tree", "--name-only", "-z", tree]).split("\0");
  return names.flatMap((name) => /^Pulumi\.([\w.-]+)\.yaml$/.exec(name)?.[1] ?? []);
}

/** @param path relative to the root of the repository */
export const isIgnoredByGit = (path: string): boolean =>
  spawnSync("git", ["check-ignore", "--quiet", "--", path], { cwd: findRoot() }).status === 0;

/**
 * Checks a version out, in place of the other one. Both need the same folder, because paths are resource inputs.
 *
 * @returns the root of the copy
 */
export function checkOut({ tree }: GitVersion, folder: string): string {
  const root = findRoot();
  // Docker Compose names a project after its folder.
  const copy = join(folder, "copy", basename(root));
  rmSync(copy, { recursive: true, force: true });
  const env = withIndexIn(folder);
  git(["read-tree", tree], env);
  git(["-C", root, "checkout-index", "--all", `--prefix=${copy}/`], env);
  return copy;
}

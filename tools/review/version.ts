/** The two versions that a review compares. Both use the same temporary folder, because paths are resource inputs. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import {
  formatDocument,
  projectFileOf,
  readDocument,
  readStackFile,
} from "../../lib/settings/pulumiFiles";
import { FIRST_STACK, programFolder, project, settingsOf } from "../setup/paths";

export interface GitRevision {
  /** The reference that the user gave, or `this checkout`. */
  name: string;
  /** Undefined for the working tree. */
  commit?: string;
}

const git = (args: string[], env = process.env) =>
  execFileSync("git", args, { cwd: project, env, encoding: "utf8", stdio: "pipe" }).trim();

/** @throws if there is no such commit */
export function resolveRevision(name?: string): GitRevision {
  if (name === undefined) return { name: "this checkout" };
  const args = ["rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`];
  try {
    return { name, commit: git(args) };
  } catch (cause) {
    const message = `BASE, --head: got ${JSON.stringify(name)}, expected a commit, branch or tag of this repository`;
    throw new Error(message, { cause });
  }
}

/**
 * Checks a version out into the folder, replacing the other version.
 *
 * @returns the project's folder, and its settings for `pulumi config set-all --json`
 */
export function checkOutRevision(
  { name, commit }: GitRevision,
  folder: string,
  log: (line: string) => void,
) {
  const root = git(["rev-parse", "--show-toplevel"]);
  // Docker Compose names a project after its folder.
  const copy = join(folder, basename(root));
  rmSync(copy, { recursive: true, force: true });
  // A separate index leaves the user's staged changes untouched.
  const env = { ...process.env, GIT_INDEX_FILE: join(folder, "index") };
  git(["read-tree", commit ?? "HEAD"], env);
  // Tracked and new files, but none that git ignores, such as the state.
  if (commit === undefined) git(["-C", root, "add", "--all"], env);
  git(["-C", root, "checkout-index", "--all", `--prefix=${copy}/`], env);
  const cwd = join(copy, git(["rev-parse", "--show-prefix"]));
  installPackages(cwd);
  if (!usePlugins(cwd)) log(`${name} is so old that its names and ports must be free here`);
  return { cwd, settings: takeSettings(cwd) };
}

/**
 * Links the packages of this project if the version has the same package-lock.json. Otherwise, installs its packages.
 */
function installPackages(cwd: string): void {
  const readLockFile = (folder: string) => readFileSync(join(folder, "package-lock.json"), "utf8");
  if (readLockFile(project) === readLockFile(cwd)) {
    symlinkSync(join(project, "node_modules"), join(cwd, "node_modules"));
    return;
  }
  const args = ["ci", "--include=dev", "--ignore-scripts", "--allow-git=all"];
  execFileSync("npm", args, { cwd, stdio: ["ignore", "ignore", "pipe"] });
}

/**
 * Selects plugins with a dry-run mode. The official Docker plugin and the plugins of older versions would create
 * containers.
 *
 * @returns whether the version has such plugins itself
 */
function usePlugins(cwd: string): boolean {
  const programCopy = join(cwd, relative(project, programFolder));
  const hasDryRun = existsSync(join(programCopy, "lib/engine/pretend.ts"));
  const folder = join(hasDryRun ? programCopy : programFolder, "plugins");
  const file = projectFileOf(cwd);
  const document = readDocument(file);
  const providers = ["lab", "docker"].map((name) => ({ name, path: join(folder, name) }));
  document.set("plugins", { providers });
  writeFileSync(file, formatDocument(document));
  return hasDryRun;
}

/**
 * Reads the settings and deletes the stack file, because its secrets cannot be decrypted here. Each secret is replaced
 * by a digest of its ciphertext.
 */
export function takeSettings(cwd: string): string {
  const { config = {} } = readStackFile(FIRST_STACK, cwd);
  rmSync(settingsOf(FIRST_STACK, cwd), { force: true });
  const hide = (_: string, value: unknown) => {
    if (typeof value !== "object" || value === null || !("secure" in value)) return value;
    return createHash("sha256").update(String(value.secure)).digest("hex").slice(0, 16);
  };
  const settings = Object.entries(config)
    // A digest is not a valid certificate.
    .filter(([key]) => !/:(tlsCertificate|httpsRedirect)$/.test(key))
    .map(([key, value]) => {
      const hidden = JSON.stringify(value, hide);
      const secret = hidden !== JSON.stringify(value);
      const text = hidden.startsWith('"') ? (JSON.parse(hidden) as string) : hidden;
      // A digest is not a valid URL. The top-level domain never resolves.
      if (secret && key.endsWith(":alertUrl")) {
        return [key, { value: `https://review.invalid/${text}`, secret }];
      }
      // A folder outside the repository is not part of the version.
      const isOutside = key.endsWith(":app") && text && !existsSync(resolve(cwd, text));
      return [key, { value: isOutside ? resolve(project, text) : text, secret }];
    });
  return JSON.stringify(Object.fromEntries(settings));
}

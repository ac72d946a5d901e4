/** The two versions that a review compares. Each of them gets the same temporary folder, because paths are part of a site. */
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
import { FIRST_STACK, program, project, settingsOf } from "../setup/paths";

export interface Version {
  /** The reference that the user gave, or `this checkout`. */
  name: string;
  /** Undefined for the present files of this project. */
  commit?: string;
}

const git = (args: string[], env = process.env) =>
  execFileSync("git", args, { cwd: project, env, encoding: "utf8", stdio: "pipe" }).trim();

/** @throws if there is no such commit */
export function findVersion(name?: string): Version {
  if (name === undefined) return { name: "this checkout" };
  const question = ["rev-parse", "--verify", "--quiet", "--end-of-options", `${name}^{commit}`];
  try {
    return { name, commit: git(question) };
  } catch (cause) {
    const message = `BASE, --head: got ${JSON.stringify(name)}, expected a commit, branch or tag of this repository`;
    throw new Error(message, { cause });
  }
}

/**
 * Writes a version into the folder, in place of the other one.
 *
 * @returns the place of the project, and its settings for `pulumi config set-all --json`
 */
export function openVersion(
  { name, commit }: Version,
  folder: string,
  say: (line: string) => void,
) {
  const root = git(["rev-parse", "--show-toplevel"]);
  // Docker Compose names a project after its folder.
  const copy = join(folder, basename(root));
  rmSync(copy, { recursive: true, force: true });
  // What the user has staged stays.
  const env = { ...process.env, GIT_INDEX_FILE: join(folder, "index") };
  git(["read-tree", commit ?? "HEAD"], env);
  // Tracked and new files, but none that git ignores, such as the state.
  if (commit === undefined) git(["-C", root, "add", "--all"], env);
  git(["-C", root, "checkout-index", "--all", `--prefix=${copy}/`], env);
  const cwd = join(copy, git(["rev-parse", "--show-prefix"]));
  installPackages(cwd);
  if (!usePlugins(cwd)) say(`${name} is so old that its names and ports must be free here`);
  return { cwd, settings: takeSettings(cwd) };
}

/** Links the packages of this project if the version has the same package-lock.json. Otherwise, installs its packages. */
function installPackages(cwd: string): void {
  const [ours, theirs] = [project, cwd].map((folder) =>
    readFileSync(join(folder, "package-lock.json"), "utf8"),
  );
  if (ours === theirs) return symlinkSync(join(project, "node_modules"), join(cwd, "node_modules"));
  const args = ["ci", "--include=dev", "--ignore-scripts", "--allow-git=all"];
  execFileSync("npm", args, { cwd, stdio: ["ignore", "ignore", "pipe"] });
}

/**
 * Chooses plugins that only pretend. The official Docker plugin would create containers, and so would those of older versions.
 *
 * @returns whether the version has such plugins itself
 */
function usePlugins(cwd: string): boolean {
  const own = join(cwd, relative(project, program));
  const canPretend = existsSync(join(own, "lib/engine/pretend.ts"));
  const folder = join(canPretend ? own : program, "plugins");
  const file = projectFileOf(cwd);
  const description = readDocument(file);
  const providers = ["lab", "docker"].map((name) => ({ name, path: join(folder, name) }));
  description.set("plugins", { providers });
  writeFileSync(file, formatDocument(description));
  return canPretend;
}

/**
 * Takes the settings out of the stack's file, because their secrets cannot be decrypted here. Each secret becomes a digest of
 * its ciphertext.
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
      // A folder outside of the repository is not part of the version.
      const isElsewhere = key.endsWith(":app") && text && !existsSync(resolve(cwd, text));
      return [key, { value: isElsewhere ? resolve(project, text) : text, secret }];
    });
  return JSON.stringify(Object.fromEntries(settings));
}

/**
 * npm puts the launcher before every other `pulumi`, even in the scripts of a project that only uses this package as a
 * library. Such a project keeps its own CLI, login and stacks.
 */
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { delimiter, join } from "node:path";
import { readLogin } from "../../lib/pulumi/internals/files";
import { findPluginPath, type ProjectFile } from "../../lib/settings/pulumiFiles";
import { isPackage, project, STATE } from "../setup/paths";

/** The `pulumi` that would run without this package: from Pulumi's own npm package, or the next one on the PATH. */
export function findUserCli(): string | undefined {
  const onPath = (process.env.PATH ?? "").split(delimiter).map((folder) => join(folder, "pulumi"));
  return [...findNpmCli(), ...onPath].find((file) => existsSync(file) && !isLauncher(file));
}

function findNpmCli(): string[] {
  const folder = join(project, "node_modules/pulumi");
  const manifest = join(folder, "package.json");
  if (!existsSync(manifest)) return [];
  const { bin } = JSON.parse(readFileSync(manifest, "utf8")) as {
    bin?: string | { pulumi?: string };
  };
  const file = typeof bin === "object" ? bin.pulumi : bin;
  return file ? [join(folder, file)] : [];
}

/** npm links to the launcher, and pnpm writes a script into the same folder. */
const isLauncher = (file: string) =>
  file.endsWith("node_modules/.bin/pulumi") ||
  realpathSync(file).endsWith("/tools/pulumi/bin/pulumi");

/** Whether the launcher manages the state and the passphrase: in a clone, after `init`, or once it has made a state. */
function isLauncherProject(projectFile: ProjectFile): boolean {
  if (!isPackage || existsSync(join(project, STATE))) return true;
  return /(^|\/)\.scaling-lab$/.test(findPluginPath(projectFile, "lab") ?? "");
}

/** Whether the user has logged in to a backend. Older CLIs record each project's local state as a login too. */
export const hasLogin = (): boolean =>
  Boolean(process.env.PULUMI_ACCESS_TOKEN) || !(readLogin() ?? STATE).includes(STATE);

/** Whether the user has set up Pulumi without this package, so that the launcher must leave everything as it is. */
export const hasUserSetup = (projectFile: ProjectFile): boolean =>
  !isLauncherProject(projectFile) && (hasLogin() || findUserCli() !== undefined);

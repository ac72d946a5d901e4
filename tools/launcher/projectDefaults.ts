/** Defaults that the launcher supplies when a user's project does not declare them. */
import { existsSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { findPluginPath, type ProjectFile } from "../../lib/settings/pulumiFiles";
import { programFolder, project } from "../setup/paths";

/** The variables for a project in which this package is installed. */
export const buildPackageEnv = (projectFile: ProjectFile): NodeJS.ProcessEnv => ({
  ...buildPluginEnv(projectFile, "lab", "docker-auto"),
  ...buildTypeCheckEnv(),
  ...buildSdkEnv(),
});

/**
 * Lets Pulumi find plugins on the PATH if Pulumi.yaml does not name the plugin `lab`.
 *
 * @param folders names of folders in plugins/
 */
export function buildPluginEnv(projectFile: ProjectFile, ...folders: string[]): NodeJS.ProcessEnv {
  if (findPluginPath(projectFile, "lab")) return {};
  const paths = folders.map((folder) => join(programFolder, "plugins", folder));
  return { PATH: [process.env.PATH, ...paths].join(delimiter) };
}

/** A project without its own `typescript` is compiled with this package's version, and may never have been checked. */
function buildTypeCheckEnv(): NodeJS.ProcessEnv {
  const file = join(project, "package.json");
  if (!existsSync(file)) return {};
  const manifest = JSON.parse(readFileSync(file, "utf8")) as Record<string, object | undefined>;
  if ("typescript" in { ...manifest.dependencies, ...manifest.devDependencies }) return {};
  return { PULUMI_NODEJS_TRANSPILE_ONLY: process.env.PULUMI_NODEJS_TRANSPILE_ONLY ?? "true" };
}

/**
 * Pulumi resolves its SDK from the project's folder. npm installs the SDK below this package instead if it does not
 * accept the project's version of TypeScript, and pnpm always does so unless the project depends on the SDK.
 */
function buildSdkEnv(): NodeJS.ProcessEnv {
  const packages = join(require.resolve("@pulumi/pulumi/package.json"), "../../..");
  return { NODE_PATH: [process.env.NODE_PATH, packages].filter(Boolean).join(delimiter) };
}

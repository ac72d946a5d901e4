/** What a user's project gets from the launcher if it does not declare it. */
import { existsSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { findPluginPath, readProjectFile } from "../../lib/settings/pulumiFiles";
import { program, project } from "../setup/paths";

/**
 * Lets Pulumi find plugins on the PATH if Pulumi.yaml does not name the plugin `lab`.
 *
 * @param folders in plugins/
 */
export function providePlugins(...folders: string[]): void {
  if (findPluginPath(readProjectFile(project), "lab")) return;
  const paths = folders.map((folder) => join(program, "plugins", folder));
  process.env.PATH = [process.env.PATH, ...paths].join(delimiter);
}

/** A project that has not installed `typescript` itself is compiled with this package's, and has never passed a type check. */
export function skipUnwantedTypeCheck(): void {
  const file = join(project, "package.json");
  if (!existsSync(file)) return;
  const manifest = JSON.parse(readFileSync(file, "utf8")) as Record<string, object | undefined>;
  if ("typescript" in { ...manifest.dependencies, ...manifest.devDependencies }) return;
  process.env.PULUMI_NODEJS_TRANSPILE_ONLY ??= "true";
}

/**
 * Pulumi looks for its SDK from the project's folder. npm installs it below this package instead if the project has a version of
 * TypeScript that the SDK does not accept, and pnpm always does unless the project names it.
 */
export function provideSdk(): void {
  const packages = join(require.resolve("@pulumi/pulumi/package.json"), "../../..");
  process.env.NODE_PATH = [process.env.NODE_PATH, packages].filter(Boolean).join(delimiter);
}

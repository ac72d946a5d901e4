/** What a user's Pulumi program gets from the launcher if its project does not declare it. */
import { existsSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { findPluginPath, readProjectFile } from "../../lib/settings/pulumiFiles";
import { program, project } from "../setup/places";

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

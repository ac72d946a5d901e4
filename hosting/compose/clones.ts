/**
 * Docker Compose makes all paths absolute, and names a project after its folder. Clones of a project that share a state
 * are in different folders, so neither may count as a change.
 */
import { basename, isAbsolute, relative } from "node:path";
import { mapValues, type Build } from "./model";

/** Changes the local paths of a build. A context can also be a URL or an image. */
export function mapBuildPaths(build: Build, change: (path: string) => string): Build {
  const changeLocal = (context: string) => (isAbsolute(context) ? change(context) : context);
  const changed = { ...build, context: changeLocal(build.context) };
  if (build.additional_contexts) {
    changed.additional_contexts = mapValues(build.additional_contexts, changeLocal);
  }
  return changed;
}

/** @param folder of the compose file */
export const toRelativeBuild = (build: Build, folder: string): Build =>
  mapBuildPaths(build, (path) => relative(folder, path));

/**
 * Whether a project has its name from a folder that contains the Pulumi project, so that each clone can have another
 * name. A compose file elsewhere gets another name only if it is another application, or was renamed.
 */
export function isNamedAfterClone(project: string, folder: string): boolean {
  const defaultName = basename(folder)
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, "")
    .replace(/^[_-]+/, "");
  return project === defaultName && !relative(folder, process.cwd()).startsWith("..");
}

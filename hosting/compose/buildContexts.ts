/** The build contexts of an application, from its Dockerfile or its compose file. */
import { existsSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { listFolderContext, PROJECT_FILES } from "../../lib/checks/checkContext";
import { readIgnored, type BuildFiles, type Ignored } from "../../lib/engine/dockerignore";
import type { App } from "../../lib/plan/app";
import type { SourceFolder } from "../../lib/state/fileSources";
import type { ComposeApp } from "./app";

/** The part of an application that says what is built. */
export interface Sources extends Pick<App, "folder"> {
  compose?: Pick<ComposeApp, "model">;
}

export function listContexts({ folder, compose }: Sources): BuildFiles[] {
  if (folder !== undefined) return listFolderContext(folder);
  return Object.values(compose?.model.services ?? {})
    .flatMap(({ build }) => build ?? [])
    .filter(({ context }) => existsSync(context))
    .map(({ context, dockerfile = "Dockerfile" }) => ({
      folder: relative("", context) || ".",
      dockerfile: relative("", resolve(context, dockerfile)),
    }));
}

/** Whether a file of a context is git's or the project's, so that it changes with each commit or command. */
function isToolFile(folder: string, path: string): boolean {
  const [name] = relative(".", join(folder, path)).split("/");
  const isOfProject = PROJECT_FILES.includes(name) || /^Pulumi\..+\.yaml$/.test(name);
  return isOfProject || path.split("/").includes(".git");
}

/**
 * The files of an additional context whose edits cause no build. BuildKit reads the context's own `.dockerignore`, even
 * if the Dockerfile has an ignore file. That file still counts for tool files, or no preview would ever be empty.
 */
export function readExtraIgnored(files: BuildFiles): Ignored {
  const own = readIgnored({ folder: files.folder, dockerfile: "/dev/null" });
  const ofDockerfile = readIgnored(files);
  return {
    key: JSON.stringify([own.key, ofDockerfile.key]),
    has: (path) => own.has(path) || (ofDockerfile.has(path) && isToolFile(files.folder, path)),
    hasExceptions: (folder) => (own.has(folder) ? own : ofDockerfile).hasExceptions(folder),
  };
}

/** All folders in which an edit can change an image: the contexts, and the local `additional_contexts`. */
export function listSourceFolders(app: Sources): SourceFolder[] {
  const folders: SourceFolder[] = listContexts(app);
  for (const { build } of Object.values(app.compose?.model.services ?? {})) {
    if (!build) continue;
    const dockerfile = relative("", resolve(build.context, build.dockerfile ?? "Dockerfile"));
    for (const context of Object.values(build.additional_contexts ?? {}).filter(existsSync)) {
      const files = { folder: relative("", context) || ".", dockerfile };
      folders.push({ ...files, ignored: readExtraIgnored(files) });
    }
  }
  return folders;
}

/** The build contexts of an application, from its Dockerfile or its compose file. */
import { existsSync } from "node:fs";
import { relative, resolve } from "node:path";
import { listFolderContext } from "../../lib/checks/checkContext";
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

/** BuildKit reads an additional context's own `.dockerignore`, even if the Dockerfile has an ignore file. */
export const readOwnIgnored = (folder: string): Ignored =>
  readIgnored({ folder, dockerfile: "/dev/null" });

/** All folders in which an edit can change an image: the contexts, and the local `additional_contexts`. */
export function listSourceFolders(app: Sources): SourceFolder[] {
  const folders: SourceFolder[] = listContexts(app);
  for (const { build } of Object.values(app.compose?.model.services ?? {})) {
    if (!build) continue;
    const dockerfile = relative("", resolve(build.context, build.dockerfile ?? "Dockerfile"));
    for (const context of Object.values(build.additional_contexts ?? {}).filter(existsSync)) {
      const folder = relative("", context) || ".";
      folders.push({ folder, dockerfile, ignored: readOwnIgnored(folder) });
    }
  }
  return folders;
}

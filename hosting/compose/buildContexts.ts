/** The build contexts of an application, from its Dockerfile or its compose file. */
import { existsSync } from "node:fs";
import { relative, resolve } from "node:path";
import { listFolderContext } from "../../lib/checks/checkContext";
import type { BuildFiles } from "../../lib/engine/dockerignore";
import type { App } from "../../lib/plan/app";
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

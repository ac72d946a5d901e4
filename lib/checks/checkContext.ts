/** Refuses build contexts that contain the state, or files that commands change. */
import { existsSync, readdirSync } from "node:fs";
import { dirname, join, posix, relative, resolve, sep } from "node:path";
import type { ComposeApp } from "../compose/app";
import { findIgnoreFile, readIgnored, type BuildFiles } from "../engine/dockerignore";
import { isDesktopFile } from "../engine/strayFiles";
import type { App } from "../plan/app";
import type { DeclaredLab } from "./host";

/** The part of an application that says what is built. */
export interface Sources extends Pick<App, "folder"> {
  compose?: Pick<ComposeApp, "model">;
}

export function listContexts({ folder, compose }: Sources): BuildFiles[] {
  if (folder !== undefined) return [{ folder, dockerfile: `${folder}/Dockerfile` }];
  return Object.values(compose?.model.services ?? {})
    .flatMap(({ build }) => build ?? [])
    .filter(({ context }) => existsSync(context))
    .map(({ context, dockerfile = "Dockerfile" }) => ({
      folder: relative("", context) || ".",
      dockerfile: relative("", resolve(context, dockerfile)),
    }));
}

/** In a project of the user, the folder has only links to the state. */
const hasState = (folder: string) =>
  existsSync(folder) &&
  readdirSync(folder, { withFileTypes: true }).some(
    (entry) => !entry.isSymbolicLink() && !isDesktopFile(entry.name),
  );

export function checkContext({ topology: { app, stack } }: Pick<DeclaredLab, "topology">) {
  const [state, settings] = [".pulumi-state", `Pulumi.${stack}.yaml`];
  const forbidden = [
    {
      file: state,
      isThere: hasState(state),
      pattern: state,
      what: "the state with its secrets",
    },
    {
      file: settings,
      isThere: existsSync(settings),
      pattern: "Pulumi.*.yaml",
      what: "the settings, so each change of them would replace all nodes",
    },
  ].filter(({ isThere }) => isThere);
  const problems = listContexts(app).flatMap((files) =>
    forbidden.flatMap(({ file, pattern, what }) => {
      const path = relative(files.folder, file).split(sep).join("/");
      if (path.startsWith("../") || readIgnored(files).has(path)) return [];
      const line = posix.join(dirname(path), pattern);
      return [
        `app: the image would contain ${what}; add this line to ${findIgnoreFile(files)}: ${line}`,
      ];
    }),
  );
  return [...new Set(problems)];
}

/** Warns if each commit would be a new version of the application. */
export function mentionGit({ topology: { app } }: Pick<DeclaredLab, "topology">): string[] {
  return listContexts(app)
    .filter((files) => existsSync(join(files.folder, ".git")))
    .filter((files) => !readIgnored(files).has(".git"))
    .map(
      (files) =>
        "app: the image contains .git, so each commit replaces all nodes; " +
        `to avoid this, add this line to ${findIgnoreFile(files)}: .git`,
    );
}

/** The options with which the user has run `docker compose up`. Compose stores them in the labels of each container. */
import { realpathSync } from "node:fs";
import { basename, join, relative, resolve } from "node:path";
import { ifAccessible } from "../../lib/engine/errors";
import { quoteForShell } from "../../lib/text/quoteForShell";
import { COMPOSE_LABEL } from "../compose/nodeModel";

/** All paths are absolute. */
export interface Invocation {
  project: string;
  /** The project directory, to which the paths in the files are relative. */
  folder: string;
  files: string[];
  /** Empty if Compose has read `.env`. */
  envFiles: string[];
}

/** Resolves links, if the path exists on this machine. */
export const toRealPath = (path: string): string => ifAccessible(() => realpathSync(path)) ?? path;

/**
 * @param appFolder the folder of the application. If a link leads there, the result has this spelling of the path.
 * @returns undefined for the containers of this program, which passes its model on standard input
 */
export function parseInvocation(
  labels: Record<string, string>,
  appFolder: string,
): Invocation | undefined {
  const labelled = labels[`${COMPOSE_LABEL}.working_dir`] || appFolder;
  const folder = resolve(appFolder, relative(toRealPath(appFolder), toRealPath(labelled)));
  // docker-compose 1.29 also stores relative paths.
  const listPaths = (key: string) =>
    (labels[`${COMPOSE_LABEL}.${key}`] ?? "")
      .split(",")
      .filter(Boolean)
      .map((path) => resolve(folder, relative(labelled, resolve(labelled, path))));
  const files = listPaths("config_files");
  if (files.some((file) => basename(file) === "-")) return undefined;
  const envFiles = listPaths("environment_file");
  const isDefault = envFiles.join() === join(folder, ".env");
  return { project: labels[COMPOSE_LABEL], folder, files, envFiles: isDefault ? [] : envFiles };
}

/** The options of `docker compose` that repeat an invocation from another folder. */
export function listOptions({ envFiles, files, folder, project }: Invocation, cwd: string) {
  const toRelative = (path: string) => relative(cwd, path) || ".";
  const options = ["-p", project];
  if (files.length > 0 && resolve(files[0], "..") !== folder) {
    options.push("--project-directory", toRelative(folder));
  }
  for (const file of files) options.push("-f", toRelative(file));
  for (const file of envFiles) options.push("--env-file", toRelative(file));
  return options;
}

export const formatInvocation = (invocation: Invocation, cwd: string): string =>
  `docker compose ${listOptions(invocation, cwd).map(quoteForShell).join(" ")}`;

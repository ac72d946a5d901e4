/** Tells the user how to make Docker Compose read a project as it was started, without options. */
import { existsSync, lstatSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { stringify } from "yaml";
import { quoteForShell } from "../../lib/text/quoteForShell";
import type { Invocation } from "./invocation";

export interface Remedy {
  lines: string[];
  /** The first file that Compose reads afterwards. */
  file: string;
}

const indent = (lines: string[]) => lines.map((line) => `  ${line}`);

/**
 * @param current what is read now. The project's name is unknown if there is no readable compose file.
 * @returns undefined if the project is already read in this way
 */
export function planRemedy(
  started: Invocation,
  current: { folder: string; files: string[]; project?: string },
): Remedy | undefined {
  const { folder, project = basename(folder) } = current;
  const { envFiles, files } = started;
  const toRelative = (path: string) => relative(folder, path) || ".";
  const envPath = join(folder, ".env");
  const hasEnv = lstatSync(envPath, { throwIfNoEntry: false }) !== undefined;
  const variables: string[] = [];
  if (files.join() !== current.files.join()) {
    variables.push(`COMPOSE_FILE=${files.map(toRelative).join(":")}`);
  }
  if (started.project !== project) variables.push(`COMPOSE_PROJECT_NAME=${started.project}`);

  // With COMPOSE_FILE, the folder of the first file becomes the project directory.
  const fitsVariable =
    started.folder === folder &&
    dirname(files[0]) === folder &&
    files.every((file) => /^[\w./-]+$/.test(toRelative(file)));
  if (fitsVariable && envFiles.length === 0) {
    if (variables.length === 0) return undefined;
    const lines = [`To deploy it as it runs, set this in ${envPath}:`, ...indent(variables)];
    return { lines, file: files[0] };
  }
  if (fitsVariable && envFiles.length === 1 && variables.length === 0 && !hasEnv) {
    const link = ["ln", "-s", toRelative(envFiles[0]), envPath].map(quoteForShell).join(" ");
    return { lines: ["To deploy it as it runs, run:", `  ${link}`], file: files[0] };
  }

  // A linked env file is no place for COMPOSE_FILE: services read it too, and the new variable would restart them.
  const included = {
    path: files.map(toRelative),
    project_directory: toRelative(started.folder),
    ...(envFiles.length > 0 && { env_file: envFiles.map(toRelative) }),
  };
  const file = chooseNewFile(folder);
  const text = stringify({ name: started.project, include: [included] }, { lineWidth: 0 });
  const lines = [
    `To deploy it as it runs, create ${file}:`,
    ...indent(text.trimEnd().split("\n")),
    `Then set this in ${envPath}:`,
    `  COMPOSE_FILE=${basename(file)}`,
  ];
  if (envFiles.length > 0 && hasEnv) {
    lines.push(
      `The other values in .env override those in ${envFiles.map(toRelative).join(", ")}, so make them agree.`,
    );
  }
  return { lines, file };
}

function chooseNewFile(folder: string): string {
  let file = join(folder, "site.yaml");
  for (let i = 2; existsSync(file); i++) file = join(folder, `site${i}.yaml`);
  return file;
}

/** Tells the user how to make the files of a project agree with its containers. */
import { existsSync, lstatSync, readFileSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { stringify } from "yaml";
import { findIgnoreFile, type BuildFiles } from "../../lib/engine/dockerignore";
import { formatSet } from "../../lib/settings/hints";
import { STATE } from "../../lib/settings/pulumiFiles";
import { formatList } from "../../lib/text/formatList";
import { pathOfPage } from "../../lib/text/pathOfPage";
import { quoteForShell } from "../../lib/text/quoteForShell";
import type { Original } from "./originals";

interface Remedy {
  lines: string[];
  /** The first file that Compose reads afterwards. */
  file: string;
}

const indent = (lines: string[]) => lines.map((line) => `  ${line}`);

/** Names the section of the manual with the situations that the containers do not reveal. */
const nameOtherCases = () => `"If the switch is refused" in ${pathOfPage("switching")}`;

/** What is read now. The project's name is unknown if there is no readable compose file. */
interface Current {
  folder: string;
  files: string[];
  project?: string;
}

/**
 * @param app the setting; undefined in `init`
 * @returns no lines if the project is already read with the options of this container
 */
export function explainRemedy(original: Original, current: Current, app?: string): string[] {
  const remedy = planRemedy(original, current);
  if (!remedy) return [];
  const { file, lines } = remedy;
  if (app !== undefined && resolve(app) !== file) {
    lines.push("Then run:", `  ${formatSet("app", quoteForShell(relative("", file)))}`);
  }
  if (existsSync(join(current.folder, ".env"))) {
    lines.push(
      "A service with `env_file: .env` gets a new line too, so the switch restarts it once.",
    );
  }
  if (app !== undefined) {
    lines.push("Check that httpPort and publishAddress match the port that the site has now.");
  }
  lines.push(
    "Do none of this if these containers are only for development, or if you have since added a compose file that production should use.",
    `For these cases, read ${nameOtherCases()}`,
  );
  return lines;
}

/**
 * For containers that were started with the current options, but have other values than the files.
 *
 * @param withDollar the differing variables whose value in a container contains a `$`
 * @param contexts the builds of the project
 */
export function explainChangedValues(
  folder: string,
  withDollar: string[],
  contexts: BuildFiles[],
): string[] {
  const envPath = join(folder, ".env");
  const otherCases = `For other cases, read ${nameOtherCases()}`;
  const development =
    "If these containers are only for development, change no file, and read the section that is named below.";
  const deploy = "deploy the files with Docker Compose first, which interrupts the site:";
  const steps = indent([
    ...listIgnoreSteps(folder, contexts),
    "Run your usual Compose command with `up -d --build`.",
  ]);
  if (withDollar.length > 0) {
    return [
      development,
      `The containers have a \`$\` in ${formatList(withDollar)}, which Docker Compose 2 reads as the start of a variable.`,
      `To keep such a value, put it in single quotes in its env file, or in ${envPath} if it comes from the shell.`,
      "If the compose file builds it from another variable, such as a password in a URL, quote the value of that variable.",
      "Recreate no container before that, because it would get another value.",
      `Only if you have changed the value on purpose, put the new one in single quotes, and ${deploy}`,
      ...steps,
      otherCases,
    ];
  }
  return [
    development,
    `If you start the site with variables in the shell, set these variables in ${envPath}.`,
    `If the files are right and the containers are outdated, ${deploy}`,
    ...steps,
    otherCases,
  ];
}

/** A refused `init` has not written `.dockerignore` yet, so `COPY . .` would copy the Pulumi project into the image. */
function listIgnoreSteps(folder: string, contexts: BuildFiles[]): string[] {
  const hasOwnFolder = relative("", folder).startsWith("..");
  const steps = contexts.flatMap((files) => {
    const project = relative(files.folder, "");
    if (project.startsWith("..")) return [];
    const lines =
      hasOwnFolder && project !== ""
        ? `the line ${project}`
        : `the lines ${join(project, STATE)} and ${join(project, "node_modules")}`;
    return `Add ${lines} to ${resolve(findIgnoreFile(files))}.`;
  });
  return [...new Set(steps)];
}

function planRemedy(
  { invocation, started: model }: Original,
  current: Current,
): Remedy | undefined {
  const { folder, project = basename(folder) } = current;
  const { envFiles, files } = invocation;
  const toRelative = (path: string) => relative(folder, path) || ".";
  const envPath = join(folder, ".env");
  const hasEnv = lstatSync(envPath, { throwIfNoEntry: false }) !== undefined;
  const variables: string[] = [];
  if (files.join() !== current.files.join()) {
    variables.push(`COMPOSE_FILE=${files.map(toRelative).join(":")}`);
  }
  if (invocation.project !== project) variables.push(`COMPOSE_PROJECT_NAME=${invocation.project}`);

  // With COMPOSE_FILE, the folder of the first file becomes the project directory.
  const fitsVariable =
    invocation.folder === folder &&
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
    project_directory: toRelative(invocation.folder),
    ...(envFiles.length > 0 && { env_file: envFiles.map(toRelative) }),
  };
  const text = stringify({ name: invocation.project, include: [included] }, { lineWidth: 0 });
  const file = chooseFile(folder, text);
  const lines = [
    `To deploy it as it runs, create ${file}:`,
    ...indent(text.trimEnd().split("\n")),
    `Then set this in ${envPath}:`,
    `  COMPOSE_FILE=${basename(file)}`,
  ];
  // The env file of an `include` selects no profiles.
  const profiles = Object.values(model?.services ?? {}).flatMap(
    (service) => (service.profiles as string[] | undefined)?.[0] ?? [],
  );
  if (profiles.length > 0) lines.push(`  COMPOSE_PROFILES=${[...new Set(profiles)].join()}`);
  if (envFiles.length > 0 && hasEnv) {
    lines.push(
      `The other values in .env override those in ${envFiles.map(toRelative).join(", ")}, so make them agree.`,
    );
  }
  return { lines, file };
}

/** Never names a file that has another content. */
function chooseFile(folder: string, text: string): string {
  let file = join(folder, "site.yaml");
  for (let i = 2; existsSync(file) && readFileSync(file, "utf8") !== text; i++)
    file = join(folder, `site${i}.yaml`);
  return file;
}

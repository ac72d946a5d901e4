/** Reads a compose file with Docker Compose itself, so that the file means exactly what it means to Compose. */
import { spawnSync } from "node:child_process";
import { existsSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { omit, parseModel, type ComposeModel } from "./model";
import { formatSet } from "../../lib/settings/hints";
import { quoteForShell } from "../../lib/text/quoteForShell";
import { NUL_PROBLEM, readDockerText } from "../../lib/text/readText";

/** The file names that `docker compose` looks for, in order of precedence. */
const FILE_NAMES = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDE_NAMES = [
  "compose.override.yml",
  "compose.override.yaml",
  "docker-compose.override.yml",
  "docker-compose.override.yaml",
];

/** The value of `COMPOSE_FILE` in the folder's `.env`, such as `compose.yaml:production.yaml`. */
function readComposeFileVariable(folder: string): string | undefined {
  const path = join(folder, ".env");
  // Python's virtual environment can have this name too.
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return undefined;
  const text = readDockerText(path);
  return /^COMPOSE_FILE=["']?([^"'\s]+)/m.exec(text)?.[1];
}

const findDefault = (folder: string) => FILE_NAMES.find((name) => existsSync(join(folder, name)));

/** The name of the file that `docker compose` finds in a folder. */
export const findFileName = (folder: string) =>
  readComposeFileVariable(folder)?.split(":")[0] ?? findDefault(folder);

/** A compose file that `app` names. */
export interface ComposeFile {
  folder: string;
  /** Undefined if `docker compose` finds the file itself, and then also reads `.env` and `compose.override.yaml`. */
  file?: string;
}

/**
 * Finds the compose file of an application. If `app` is a folder with a Dockerfile, the Dockerfile wins.
 *
 * @param app value of the key `app`, relative to the working directory
 */
export function findComposeFile(app: string): ComposeFile | undefined {
  const path = resolve(app);
  if (app === "" || !existsSync(path)) return undefined;
  if (statSync(path).isDirectory()) {
    const hasFile = findFileName(path) !== undefined && !existsSync(join(path, "Dockerfile"));
    return hasFile ? { folder: path } : undefined;
  }
  const folder = dirname(path);
  const isDefault = [findFileName(folder), findDefault(folder)].includes(basename(path));
  return isDefault ? { folder } : { folder, file: basename(path) };
}

/** The paths of the files that Compose merges, without those that they include or extend. */
export function listReadFiles({ file, folder }: ComposeFile): string[] {
  if (file) return [join(folder, file)];
  const override = OVERRIDE_NAMES.find((name) => existsSync(join(folder, name)));
  const variables = readVariables({ folder }, ["COMPOSE_FILE", "COMPOSE_PATH_SEPARATOR"]);
  const { COMPOSE_FILE: chosen, COMPOSE_PATH_SEPARATOR: separator } = variables;
  const names = chosen ? chosen.split(separator || ":") : [findDefault(folder), override];
  return names.filter((name) => name !== undefined).map((name) => resolve(folder, name));
}

/** Warns that a compose file next to a Dockerfile is ignored, and says how to use it. */
export function listUnusedComposeFileWarnings(app: string): string[] {
  const name = findFileName(app);
  if (app === "" || !name || !existsSync(join(app, "Dockerfile"))) return [];
  return [
    `app: ${app} also has ${name}, which is not used; ` +
      `to run all its services: ${formatSet("app", quoteForShell(join(app, name)))}`,
  ];
}

/**
 * Reads the file, with variables, env files and merges resolved. No engine is needed. The warnings include Compose's
 * own, for example about an unset variable.
 *
 * @param project name of the Compose project; empty for the name that `docker compose` chooses
 * @throws Error with Compose's own message, or with the command that installs Compose
 */
export function readCompose(file: ComposeFile, project = "") {
  const { stdout, stderr } = runComposeConfig(file, project);
  const warnings = [...listShellWarnings(file), ...parseComposeWarnings(stderr)];
  return { model: parseModel(stdout), warnings: [...new Set(warnings)] };
}

/** Warns if the shell's `COMPOSE_FILE` names other files. The variable is ignored, because it would override `app`. */
function listShellWarnings({ folder, file = findFileName(folder) ?? "" }: ComposeFile): string[] {
  const { COMPOSE_FILE: chosen } = process.env;
  if (!chosen || chosen === readComposeFileVariable(folder)) return [];
  if (resolve(chosen) === join(folder, file)) return [];
  return [
    `app: COMPOSE_FILE=${chosen} of your shell has no effect here; to use these files, ` +
      `write this line into ${join(folder, ".env")}`,
  ];
}

/** Resolves variables as Compose does, from the shell or from `.env`. Unset variables are left out. */
export function readVariables({ folder }: ComposeFile, names: string[]): Record<string, string> {
  const probe = { services: { reader: { image: "none", environment: names } } };
  const { stdout } = runComposeConfig({ folder, file: "-" }, "reader", JSON.stringify(probe));
  const variables = Object.entries(parseModel(stdout).services.reader.environment ?? {});
  return Object.fromEntries(
    variables.flatMap(([name, text]) => (text === null ? [] : [[name, text]])),
  );
}

/** @returns undefined if Compose cannot read the project with these options */
export function readWithOptions(options: string[], folder: string): ComposeModel | undefined {
  const { status, stdout } = spawnComposeConfig(options, folder);
  return status === 0 ? parseModel(stdout) : undefined;
}

const spawnComposeConfig = (options: string[], folder: string, input?: string) =>
  spawnSync("docker", ["compose", ...options, "config", "--format", "json"], {
    cwd: folder,
    env: composeEnv(folder),
    input,
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });

/** @param input standard input, for the file name `-` */
function runComposeConfig({ folder, file }: ComposeFile, project: string, input?: string) {
  const options = [
    ...(file ? ["--file", file] : []),
    ...(project ? ["--project-name", project] : []),
  ];
  const result = spawnComposeConfig(options, folder, input);
  if (result.status === 0) return result;
  if (!hasCompose())
    throw new Error(`Docker Compose is missing; install it with: ${SETUP_COMMAND}`);
  // Compose's error names the line, but not always the file. The warnings before the error are dropped.
  const error = result.stderr
    .replace(/^time=.* level=warning .*$/gm, "")
    // Compose quotes the line of an env file in UTF-16, which can have a password.
    .replace(/unexpected character .*\\x00.*/, NUL_PROBLEM)
    .trim();
  const reason = error || `docker compose exited with code ${result.status}`;
  throw new Error(`${relative("", join(folder, file ?? findFileName(folder) ?? ""))}: ${reason}`);
}

const SETUP_COMMAND = "npx scaling-lab setup";

/** Whether `docker compose` works. */
export const hasCompose = () =>
  spawnSync("docker", ["compose", "version"], { env: composeEnv() }).status === 0;

/** The environment variables for running `docker compose` in a folder. */
export const composeEnv = (folder = process.cwd()): NodeJS.ProcessEnv => {
  return { ...omit(process.env, "COMPOSE_FILE"), PWD: folder };
};

/** Compose writes its warnings as `time="…" level=warning msg="…"`. */
export function parseComposeWarnings(stderr: string): string[] {
  const messages = [...stderr.matchAll(/level=warning msg=("(?:[^"\\]|\\.)*")/g)];
  return (
    messages
      .map(([, text]) => JSON.parse(text) as string)
      // Many files still have the obsolete key `version`, which is harmless.
      .filter((text) => !text.includes("`version` is obsolete"))
  );
}

/** Reads a compose file with Docker Compose itself, so it means here what users know. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { omit, parseModel } from "./model";

/** The names that `docker compose` looks for in a folder, in its order. */
const FILE_NAMES = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/** The files that `.env` chooses, as `docker compose` takes them in this folder: `compose.yaml:production.yaml`. */
function readChoice(folder: string): string | undefined {
  const path = join(folder, ".env");
  const text = existsSync(path) ? readFileSync(path, "utf8") : "";
  return /^COMPOSE_FILE=["']?([^"'\s]+)/m.exec(text)?.[1];
}

const findDefault = (folder: string) => FILE_NAMES.find((name) => existsSync(join(folder, name)));

/** The name of the file that `docker compose` finds in a folder. */
export const findFileName = (folder: string) =>
  readChoice(folder)?.split(":")[0] ?? findDefault(folder);

/** A compose file that `app` names. */
export interface ComposeFile {
  folder: string;
  /** Undefined if `docker compose` finds the file by itself. It then also reads `.env` and `compose.override.yaml`. */
  file?: string;
}

/**
 * Finds the compose file of an application. A folder with a Dockerfile is an application of its own.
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
  const found = [findFileName(folder), findDefault(folder)].includes(basename(path));
  return found ? { folder } : { folder, file: basename(path) };
}

/** If a folder has a Dockerfile and a compose file, only the Dockerfile counts. Says how to use the other one. */
export function mentionComposeFile(app: string): string[] {
  const name = findFileName(app);
  if (app === "" || !name || !existsSync(join(app, "Dockerfile"))) return [];
  return [
    `app: ${app} also has ${name}, which is not used; ` +
      `to run all its services: npx pulumi config set app ${join(app, name)}`,
  ];
}

/**
 * Reads the file with its variables, env files and merges. No engine is needed. The warnings are those of Compose, such as
 * for a variable that is not set.
 *
 * @param project name of the Compose project; empty for the name that `docker compose` chooses
 * @throws Error with Compose's own message, or with the command that installs Compose
 */
export function readCompose(file: ComposeFile, project = "") {
  const { stdout, stderr } = config(file, project);
  const warnings = [...mentionShell(file), ...listWarnings(stderr)];
  return { model: parseModel(stdout), warnings: [...new Set(warnings)] };
}

/** `COMPOSE_FILE` of the shell would replace the file that `app` names. Says so if it chooses other files. */
function mentionShell({ folder, file = findFileName(folder) ?? "" }: ComposeFile): string[] {
  const { COMPOSE_FILE: chosen } = process.env;
  if (!chosen || chosen === readChoice(folder) || resolve(chosen) === join(folder, file)) return [];
  return [
    `app: COMPOSE_FILE=${chosen} of your shell has no effect here; to use these files, ` +
      `write this line into ${join(folder, ".env")}`,
  ];
}

/** The values that variables have in the compose file: from the shell or from `.env`. Without a value, one is missing. */
export function readVariables({ folder }: ComposeFile, names: string[]): Record<string, string> {
  const question = { services: { reader: { image: "none", environment: names } } };
  const { stdout } = config({ folder, file: "-" }, "reader", JSON.stringify(question));
  const found = Object.entries(parseModel(stdout).services.reader.environment ?? {});
  return Object.fromEntries(found.flatMap(([name, text]) => (text === null ? [] : [[name, text]])));
}

/** @param input content of the file `-` */
function config({ folder, file }: ComposeFile, project: string, input?: string) {
  const options = [
    ...(file ? ["--file", file] : []),
    ...(project ? ["--project-name", project] : []),
  ];
  const result = spawnSync("docker", ["compose", ...options, "config", "--format", "json"], {
    cwd: folder,
    env: composeEnv(folder),
    input,
    encoding: "utf8",
    maxBuffer: 2 ** 28,
  });
  if (result.status === 0) return result;
  if (!hasCompose()) throw new Error(`Docker Compose is missing; install it with: ${SET_UP}`);
  // Compose names the line, but not always the file. Its warnings come first.
  const error = result.stderr.replace(/^time=.* level=warning .*$/gm, "").trim();
  const reason = error || `docker compose ended with ${result.status}`;
  throw new Error(`${relative("", join(folder, file ?? findFileName(folder) ?? ""))}: ${reason}`);
}

const SET_UP = "npx scaling-lab setup";

/** Whether `docker compose` works. */
export const hasCompose = () =>
  spawnSync("docker", ["compose", "version"], { env: composeEnv() }).status === 0;

/** The environment that `docker compose` has in a folder. */
export const composeEnv = (folder = process.cwd()): NodeJS.ProcessEnv => {
  return { ...omit(process.env, "COMPOSE_FILE"), PWD: folder };
};

/** Compose writes its warnings as `time="…" level=warning msg="…"`. */
export function listWarnings(stderr: string): string[] {
  const messages = [...stderr.matchAll(/level=warning msg=("(?:[^"\\]|\\.)*")/g)];
  return (
    messages
      .map(([, text]) => JSON.parse(text) as string)
      // Half of all files have the old key `version`, which does no harm.
      .filter((text) => !text.includes("`version` is obsolete"))
  );
}

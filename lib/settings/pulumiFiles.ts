/** The only reader of Pulumi's files: Pulumi.yaml, Pulumi.STACK.yaml and the selected stack. */
import { createHash } from "node:crypto";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { parseDocument, type Document } from "yaml";

/** A project's folder for its local state and passphrase, or for links to them; see tools/launcher/keepState.ts. */
export const STATE = ".pulumi-state";

/** The Pulumi CLI's own folder, which the user's other projects share. */
export const pulumiHome = process.env.PULUMI_HOME || join(homedir(), ".pulumi");

/** The parts of Pulumi.yaml that this package reads. */
export interface ProjectFile {
  name: string;
  main?: string;
  backend?: { url?: string };
  config?: Record<string, unknown>;
  plugins?: { providers?: { name: string; path: string }[] };
}

/** The parts of Pulumi.STACK.yaml that this package reads. */
export interface StackFile {
  /** The keys begin with the project's name and a colon. */
  config?: Record<string, unknown>;
  /** Present if a passphrase encrypts the secrets. Each change of the passphrase generates a new salt. */
  encryptionsalt?: string;
  /** `passphrase`, or the URL of a key service. */
  secretsprovider?: string;
  /** The environments of Pulumi ESC from which the stack gets further settings. */
  environment?: unknown;
}

export const projectFileOf = (folder: string): string => join(folder, "Pulumi.yaml");

/** @param stack the stack's name, with or without organization and project */
export const stackFileOf = (stack: string, folder: string): string =>
  join(folder, `Pulumi.${stack.split("/").at(-1)}.yaml`);

/** The nearest folder with a Pulumi.yaml, searching upwards. */
export function findProjectFolder(from: string): string | undefined {
  if (existsSync(projectFileOf(from))) return from;
  return from === dirname(from) ? undefined : findProjectFolder(dirname(from));
}

/**
 * Parses a file for editing: the document keeps comments and the order of keys. A missing file is an empty document.
 *
 * @throws with the file and the position if it is not valid YAML
 */
export function readDocument(file: string): Document {
  const text = existsSync(file) ? readFileSync(file, "utf8") : "";
  const document = parseDocument(text, { merge: true });
  const [error] = document.errors;
  // The rest of the message quotes the file, which can contain a secret.
  if (error) throw new Error(`${file}: ${error.message.split(":\n")[0]}`);
  return document;
}

/** The text of an edited document. Long values, such as encrypted secrets, stay on one line. */
export const formatDocument = (document: Document): string => document.toString({ lineWidth: 0 });

export const readProjectFile = (folder: string) =>
  (readDocument(projectFileOf(folder)).toJS() ?? {}) as ProjectFile;

/** The file can be missing, because a stack in Pulumi Cloud needs none. */
export const readStackFile = (stack: string, folder: string) =>
  (readDocument(stackFileOf(stack, folder)).toJS() ?? {}) as StackFile;

/** The path that Pulumi.yaml gives for a provider plugin. */
export const findPluginPath = ({ plugins }: ProjectFile, name: string): string | undefined =>
  plugins?.providers?.find((provider) => provider.name === name)?.path;

/** The file in which Pulumi keeps the selected stack of a project. */
interface WorkspaceFile {
  /** Up to Pulumi 3.255. Those versions drop `stacks` when they write the file, so an entry in `stacks` is newer. */
  stack?: string;
  /** Since Pulumi 3.256: the selection by backend URL, spelled as Pulumi received it. */
  stacks?: Record<string, string>;
}

/**
 * The path of a project's workspace file; undefined if no stack is selected.
 *
 * @param folder the project folder, spelled as Pulumi saw it: the file's name contains a hash of this path
 */
export function findWorkspaceFile(folder: string): string | undefined {
  const hash = createHash("sha1").update(projectFileOf(folder)).digest("hex");
  const workspaces = join(pulumiHome, "workspaces");
  const files = existsSync(workspaces) ? readdirSync(workspaces) : [];
  const file = files.find((name) => name.endsWith(`-${hash}-workspace.json`));
  return file === undefined ? undefined : join(workspaces, file);
}

export const readWorkspaceFile = (file: string): WorkspaceFile => readJson(file);

/**
 * The stack that `pulumi stack select` has chosen.
 *
 * @param folder as for {@link findWorkspaceFile}
 * @param backends the spellings of the backend's URL; the first that has a selection wins
 */
export function readSelectedStack(folder: string, backends: string[]): string | undefined {
  const file = findWorkspaceFile(folder);
  if (file === undefined) return undefined;
  const { stack, stacks = {} } = readWorkspaceFile(file);
  return backends.map((url) => stacks[url]).find(Boolean) ?? stack;
}

/** The backend that `pulumi login` has chosen. */
export function readLogin(): string | undefined {
  const file = join(process.env.PULUMI_CREDENTIALS_PATH || pulumiHome, "credentials.json");
  return existsSync(file) ? readJson<{ current?: string }>(file).current : undefined;
}

const readJson = <T>(file: string) => JSON.parse(readFileSync(file, "utf8") || "{}") as T;

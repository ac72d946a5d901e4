/** The only reader of Pulumi.yaml and Pulumi.STACK.yaml. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseDocument, type Document } from "yaml";

/** A project's folder for its local state and passphrase, or for links to them; see tools/launcher/keepState.ts. */
export const STATE = ".pulumi-state";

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

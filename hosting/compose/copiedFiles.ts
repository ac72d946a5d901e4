/**
 * The secrets and configs whose content comes from a variable or from the compose file itself. Compose copies them into
 * a container instead of mounting them, and does not replace a container whose copies are outdated. Pure functions.
 */
import { posix } from "node:path";
import type { ComposeModel, Service } from "./model";

/** A project with the values of the variables that provide its secrets and configs. */
export interface FileContents {
  model: Pick<ComposeModel, "services" | "secrets" | "configs">;
  /** Unset variables are left out. Absent if there are no others, and in older states. */
  variables?: Record<string, string>;
}

export interface CopiedFile {
  /** Such as `secrets.key`. */
  name: string;
  /** Path in the container. */
  target: string;
  /** The variable that provides the content, if any. */
  variable?: string;
  content: string;
}

/** Compose copies them in this order, so a config wins over a secret with the same target. */
const SECTIONS = [
  { section: "secrets", folder: "/run/secrets" },
  { section: "configs", folder: "/" },
] as const;

/** The secrets and configs that a service uses, each with its definition. */
export const listUsedFiles = (model: FileContents["model"], service: Service = {}) =>
  SECTIONS.flatMap(({ section, folder }) =>
    (service[section] ?? []).map(({ source, target }) => ({
      ...model[section]?.[source],
      name: `${section}.${source}`,
      source,
      target: posix.resolve(folder, target || source),
    })),
  );

/** Leaves out a file whose variable is unset, because its content is unknown. */
export function listCopiedFiles({ model, variables }: FileContents, service: string): CopiedFile[] {
  const byTarget = new Map<string, CopiedFile>();
  for (const file of listUsedFiles(model, model.services[service])) {
    const { environment: variable, name, target } = file;
    const content = variable ? variables?.[variable] : file.content;
    if (content !== undefined) byTarget.set(target, { name, target, variable, content });
  }
  return [...byTarget.values()];
}

/** The copied files of a service that had other content in an earlier version of the project. */
export function listChangedCopies(
  last: FileContents | undefined,
  next: FileContents,
  service: string,
): CopiedFile[] {
  const olds = last ? listCopiedFiles(last, service) : [];
  return listCopiedFiles(next, service).filter(({ content, target }) =>
    olds.some((old) => old.target === target && old.content !== content),
  );
}

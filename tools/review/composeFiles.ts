/** The files that a compose file needs, but that git does not have. */
import { copyFileSync, existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import type { ComposeModel } from "../../hosting/compose/model";
import { findComposeFile, readCompose } from "../../hosting/compose/read";
import type { Copy } from "./copy";
import { findRoot, isIgnoredByGit } from "./git";

export interface CompletedCompose {
  /** Undefined without a valid compose file. The program then reports the problem. */
  model?: ComposeModel;
  /** The files and variables that the review has supplied, relative to the repository. */
  supplied: string[];
}

const MISSING_FILE = /(?:env file|Failed to load) .*(?:stat|open) (\/.+): no such file/i;
const MISSING_VARIABLE = /required variable (\w+) is missing/;

/** Valid as a port, a tag and a password. */
const STAND_IN_VALUE = "1";

const suppliedVariables = new Set<string>();

/**
 * Supplies the env files that git ignores, from this checkout or empty, and a value for each required variable that is
 * still missing. Only Compose knows which ones a file needs, and it names one at a time.
 */
export function completeCompose(app: string, { root, cwd, suppliedFiles }: Copy): CompletedCompose {
  // All stacks share the copy, and Compose names only the files that are missing.
  for (const path of suppliedFiles.splice(0)) rmSync(join(root, path));
  const file = app === "" ? undefined : findComposeFile(resolve(cwd, app));
  if (!file) return { supplied: [] };
  const supplyFile = (absolute: string, isRequired: boolean): boolean => {
    const path = relative(root, absolute);
    if (path.startsWith("..") || existsSync(absolute) || !isIgnoredByGit(path)) return false;
    const original = join(findRoot(), path);
    if (!existsSync(original) && !isRequired) return false;
    mkdirSync(dirname(absolute), { recursive: true });
    if (existsSync(original)) copyFileSync(original, absolute);
    else writeFileSync(absolute, "");
    suppliedFiles.push(path);
    return true;
  };

  supplyFile(join(file.folder, ".env"), false);
  const listSupplied = () => [
    ...suppliedFiles,
    ...[...suppliedVariables].map((name) => `$${name}`),
  ];
  for (;;) {
    try {
      return { model: readCompose(file).model, supplied: listSupplied() };
    } catch (error) {
      const { message } = error as Error;
      const path = MISSING_FILE.exec(message)?.[1];
      const variable = MISSING_VARIABLE.exec(message)?.[1];
      if (variable && !suppliedVariables.has(variable)) {
        suppliedVariables.add(variable);
        process.env[variable] = STAND_IN_VALUE;
      } else if (!path || !supplyFile(path, true)) {
        return { supplied: listSupplied() };
      }
    }
  }
}

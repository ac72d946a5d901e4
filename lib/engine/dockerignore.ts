/** Finds the files that Docker excludes from a build. Docker applies the patterns itself; this is only for checks. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import dockerignore from "@balena/dockerignore";
import { readDockerText } from "../text/readText";

export interface BuildFiles {
  /** The build context, relative to the working directory. */
  folder: string;
  /** Also relative to the working directory. The Dockerfile can be outside the build context. */
  dockerfile: string;
}

/** The path of the ignore file that applies to a build. The file need not exist. */
export const findIgnoreFile = ({ folder, dockerfile }: BuildFiles): string =>
  [`${dockerfile}.dockerignore`].find(existsSync) ?? join(folder, ".dockerignore");

export interface Ignored {
  /** Equal for two builds of one folder only if they ignore the same files. */
  key: string;
  /** Whether a path in the build context is excluded, directly or through a parent folder. */
  has(path: string): boolean;
  /** Whether an excluded folder can contain files that a `!` pattern includes again. */
  hasExceptions(folder: string): boolean;
}

/** Equal for the builds that have the same files, apart from the Dockerfile. */
export const keyOfContext = ({ folder }: BuildFiles, { key }: Ignored) => `${folder}\0${key}`;

/** @throws with the file and the invalid pattern */
export function readIgnored(files: BuildFiles): Ignored {
  const file = findIgnoreFile(files);
  const text = existsSync(file) ? readDockerText(file) : "";
  const patterns = text
    // The library would treat these characters as regular expression syntax.
    .replace(/[+(){}|]/g, "\\$&")
    // Docker reads `**x` as "ends with x".
    .replace(/^([\s!./]*\*\*)(?=[^/*\s][^/]*\/?\r?$)/gm, "$1/*");
  const rules = dockerignore({ ignorecase: false }).add(patterns);
  try {
    // The first lookup compiles all patterns, and throws if one is invalid.
    rules.ignores(".");
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`, { cause: error });
  }
  const exceptions = [...text.matchAll(/^\s*!\s*(?:\.?\/)?([^*?[\\\r\n]*)/gm)];
  return {
    key: text,
    has: (path) => rules.ignores(path),
    hasExceptions: (folder) =>
      exceptions.some(
        ([, start]) => start.startsWith(`${folder}/`) || `${folder}/`.startsWith(start),
      ),
  };
}

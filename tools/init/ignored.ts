/** The lines that the ignore files of a project need. */
import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { PROJECT_FILES } from "../../lib/checks/checkContext";
import { findIgnoreFile } from "../../lib/engine/dockerignore";
import { STRAY_FILES } from "../../lib/engine/strayFiles";
import { listContexts, type Sources } from "../../hosting/compose/buildContexts";
import {
  isData,
  isTracked,
  listIgnoreLines,
  listWrittenPaths,
} from "../../hosting/checks/writtenPaths";
import { STATE } from "../setup/paths";

/** Lines that keep the state and its secrets out of git. */
const GIT_IGNORED = [`${STATE}/`, "node_modules/"];

/** Lines that keep the state out of images, along with everything else that changes with each command or commit. */
export const DOCKER_IGNORED = [...PROJECT_FILES, ".git"];

/** Otherwise, with `COPY . .`, opening a folder in the Finder or a file in an editor would produce a new version. */
const STRAY_IGNORED = STRAY_FILES.map((name) => `**/${name}`);

/** The new content of an ignore file, and the lines that were added. */
export interface CompletedIgnoreFile {
  content: Buffer;
  added: string[];
}

/**
 * Adds the lines that an ignore file does not have yet. PowerShell writes UTF-16, which neither git nor Docker reads,
 * so such a file becomes UTF-8.
 *
 * @returns undefined if the file can stay as it is
 */
export function completeIgnored(
  file: string,
  lines: readonly string[],
): CompletedIgnoreFile | undefined {
  const before = existsSync(file) ? readFileSync(file) : Buffer.alloc(0);
  const text = legacyHookDecode(before);
  // PowerShell's `>>` appends UTF-16 to any file. Git still obeys the other lines of such a mixture, so it keeps its bytes.
  const isUtf16 = before.includes(0) && !text.includes("\0");
  const normalize = (line: string) => line.trim().replace(/^\/|\/$/g, "");
  const existing = text.split("\n").map(normalize);
  const added = lines.filter((line) => !existing.includes(normalize(line)));
  if (added.length === 0 && !isUtf16) return undefined;
  const separator = text === "" || text.endsWith("\n") ? "" : "\n";
  const appended = `${separator}${added.map((line) => `${line}\n`).join("")}`;
  // Other encodings keep their bytes.
  return {
    content: Buffer.concat([isUtf16 ? Buffer.from(text) : before, Buffer.from(appended)]),
    added,
  };
}

/**
 * The required lines, by ignore file. Docker reads its ignore file in the build context, which can be above the
 * project.
 *
 * @param hasOwnFolder whether the project's folder has no file of the application, which is then in the folder above
 */
export function listIgnored(app: Sources, hasOwnFolder = false): Map<string, string[]> {
  const ignored = new Map([[".gitignore", GIT_IGNORED]]);
  const add = (file: string, lines: string[]) =>
    ignored.set(file, [...new Set([...(ignored.get(file) ?? []), ...lines])]);
  for (const files of listContexts(app)) {
    const project = relative(files.folder, ".");
    if (project.startsWith("..")) continue;
    const file = findIgnoreFile(files);
    if (hasOwnFolder) {
      // `COPY . .` would also copy a new ignore file.
      add(file, existsSync(file) ? [project] : [project, relative(files.folder, file)]);
    } else {
      // npm may also have installed packages at the root of the build context.
      add(file, [...PROJECT_FILES.map((line) => join(project, line)), "node_modules"]);
    }
    add(file, [".git", ...STRAY_IGNORED]);
  }
  // No build context contains the project yet, but the user may add one later.
  if (ignored.size === 1 && !hasOwnFolder) {
    add(".dockerignore", [...DOCKER_IGNORED, ...STRAY_IGNORED]);
  }
  for (const written of listWrittenPaths(app).filter(isData)) {
    add(findIgnoreFile(written.files), listIgnoreLines(written));
  }
  const appFolder = hasOwnFolder ? ".." : ".";
  if (hasUndecidedEnvFile(appFolder)) add(join(appFolder, ".gitignore"), ["/.env"]);
  return ignored;
}

/** Whether a folder has a `.env` that git neither tracks nor has a rule for. Some projects commit it on purpose. */
function hasUndecidedEnvFile(folder: string): boolean {
  const file = join(folder, ".env");
  if (!existsSync(file) || isTracked(file)) return false;
  // With this option, the rule `!.env` counts too.
  return spawnSync("git", ["check-ignore", "--verbose", ".env"], { cwd: folder }).status !== 0;
}

/** The lines that the ignore files of a project need. */
import { join, relative } from "node:path";
import { decodeText } from "../../lib/text/decodeText";
import { findIgnoreFile } from "../../lib/engine/dockerignore";
import { STRAY_FILES } from "../../lib/engine/strayFiles";
import { listContexts, type Sources } from "../../hosting/compose/buildContexts";
import { isData, listWritten } from "../../hosting/checks/writtenFolders";
import { STATE } from "../setup/paths";

/** Lines that keep the state and its secrets out of git. */
const GIT_IGNORED = [`${STATE}/`, "node_modules/"];

/** Lines that keep the same and everything that changes with each command or commit out of images. */
export const DOCKER_IGNORED = [STATE, "Pulumi.*.yaml", "node_modules", ".git"];

/** With `COPY . .`, opening a folder in the Finder or a file in an editor would be a new version. */
const STRAY_IGNORED = STRAY_FILES.map((name) => `**/${name}`);

/** What an ignore file needs. */
export interface Completed {
  content: Buffer;
  added: string[];
}

/**
 * Adds the lines that an ignore file does not have yet. PowerShell writes UTF-16, which neither git nor Docker reads, so such
 * a file becomes UTF-8.
 *
 * @returns undefined if the file can stay as it is
 */
export function completeIgnored(before: Buffer, lines: readonly string[]): Completed | undefined {
  const isUtf16 = before.includes(0);
  const text = decodeText(before);
  const plain = (line: string) => line.trim().replace(/^\/|\/$/g, "");
  const present = text.split("\n").map(plain);
  const added = lines.filter((line) => !present.includes(plain(line)));
  if (added.length === 0 && !isUtf16) return undefined;
  const end = text === "" || text.endsWith("\n") ? "" : "\n";
  const more = `${end}${added.map((line) => `${line}\n`).join("")}`;
  // Other encodings stay as they are.
  return {
    content: Buffer.concat([isUtf16 ? Buffer.from(text) : before, Buffer.from(more)]),
    added,
  };
}

/**
 * The lines by file. Docker reads its file in the folder of the build, which can be above the project, as in a repository
 * with several applications.
 */
export function listIgnored(app: Sources): Map<string, string[]> {
  const ignored = new Map([[".gitignore", GIT_IGNORED]]);
  const [state, settings, packages, commits] = DOCKER_IGNORED;
  const add = (file: string, lines: string[]) =>
    ignored.set(file, [...new Set([...(ignored.get(file) ?? []), ...lines])]);
  for (const files of listContexts(app)) {
    const project = relative(files.folder, ".");
    if (project.startsWith("..")) continue;
    const own = [state, settings, packages].map((line) => join(project, line));
    // npm can also have put packages into the folder of the build.
    add(findIgnoreFile(files), [...own, packages, commits, ...STRAY_IGNORED]);
  }
  // For an image that the project builds later.
  if (ignored.size === 1) add(".dockerignore", [...DOCKER_IGNORED, ...STRAY_IGNORED]);
  for (const folder of listWritten(app).filter(isData)) {
    add(findIgnoreFile(folder.files), [folder.path]);
  }
  return ignored;
}

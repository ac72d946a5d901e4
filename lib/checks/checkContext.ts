/** Refuses build contexts that contain the state, or files that commands change. */
import { existsSync, readdirSync } from "node:fs";
import { dirname, join, posix, relative, sep } from "node:path";
import { findIgnoreFile, readIgnored, type BuildFiles } from "../engine/dockerignore";
import { isDesktopFile } from "../engine/strayFiles";
import { STATE } from "../settings/pulumiFiles";
import { NUL_PROBLEM, readDockerText } from "../text/readText";

/** The build context of an application that has only a Dockerfile. */
export const listFolderContext = (folder?: string): BuildFiles[] =>
  folder === undefined ? [] : [{ folder, dockerfile: `${folder}/Dockerfile` }];

/** In a user's project, the folder contains only symlinks to the state, and those reveal nothing. */
const hasState = (folder: string) =>
  existsSync(folder) &&
  readdirSync(folder, { withFileTypes: true }).some(
    (entry) => !entry.isSymbolicLink() && !isDesktopFile(entry.name),
  );

/**
 * The project's folder in a build context, such as `infra`, if one line can exclude all of it.
 *
 * @param app the setting. If it names a path in the project's folder, the build may need that folder
 */
function findOwnFolder(files: BuildFiles, app = "."): string | undefined {
  const folder = relative(files.folder, ".");
  return folder !== "" && relative(".", app).startsWith("..") ? folder : undefined;
}

/** One problem for each Dockerfile or ignore file in an encoding that Docker cannot read. */
export function listUnreadableFiles(contexts: BuildFiles[]): string[] {
  const files = new Set(contexts.flatMap((files) => [files.dockerfile, findIgnoreFile(files)]));
  return [...files]
    .filter((file) => existsSync(file) && readDockerText(file).includes("\0"))
    .map((file) => `${file}: ${NUL_PROBLEM}`);
}

export function checkContext(contexts: BuildFiles[], stack: string, app?: string) {
  const unreadable = listUnreadableFiles(contexts);
  if (unreadable.length > 0) return unreadable;
  const state = ".pulumi-state";
  const settings = `Pulumi.${stack}.yaml`;
  const forbidden = [
    {
      file: state,
      exists: hasState(state),
      pattern: state,
      contents: "the state with its secrets",
    },
    {
      file: settings,
      exists: existsSync(settings),
      pattern: "Pulumi.*.yaml",
      contents: "the settings, so each change of them would replace all nodes",
    },
  ].filter(({ exists }) => exists);
  const problems = new Set<string>();
  for (const files of contexts) {
    const ownFolder = findOwnFolder(files, app);
    for (const { file, pattern, contents } of forbidden) {
      const path = relative(files.folder, file).split(sep).join("/");
      if (path.startsWith("../") || readIgnored(files).has(path)) continue;
      const line = ownFolder ?? posix.join(dirname(path), pattern);
      problems.add(
        `app: the image would contain ${contents}; add this line to ${findIgnoreFile(files)}: ${line}`,
      );
      if (ownFolder) break;
    }
  }
  return [...problems];
}

/** Warns about files in a build that change although the application does not. */
export const listContextWarnings = (contexts: BuildFiles[], app?: string): string[] => [
  ...listGitWarnings(contexts),
  ...listInitFileWarnings(contexts, app),
];

/** Warns if each commit would be a new version of the application. */
function listGitWarnings(contexts: BuildFiles[]): string[] {
  return contexts
    .filter((files) => existsSync(join(files.folder, ".git")))
    .filter((files) => !readIgnored(files).has(".git"))
    .map(
      (files) =>
        "app: the image contains .git, so each commit replaces all nodes; " +
        `to avoid this, add this line to ${findIgnoreFile(files)}: .git`,
    );
}

/** What `init` writes beside the settings. */
export const INIT_FILES = ["Pulumi.yaml", "scaling-lab.cjs", ".scaling-lab"];

/** What belongs to the project and not to the application, as patterns of an ignore file. */
export const PROJECT_FILES = [STATE, "Pulumi.*.yaml", ...INIT_FILES, "node_modules"];

/** Warns if an edit of these files would be a new version of the application. Older versions of `init` left them in. */
function listInitFileWarnings(contexts: BuildFiles[], app?: string): string[] {
  if (!INIT_FILES.every((file) => existsSync(file))) return [];
  const warnings = new Set<string>();
  for (const files of contexts) {
    const ignored = readIgnored(files);
    const ownFolder = findOwnFolder(files, app);
    const ownFiles = ownFolder ? [...INIT_FILES, "node_modules"].filter(existsSync) : INIT_FILES;
    const paths = ownFiles
      .map((file) => relative(files.folder, file))
      .filter((path) => !path.startsWith("../") && !ignored.has(path));
    if (paths.length === 0) continue;
    warnings.add(
      "app: the build contains files of scaling-lab, so editing them can replace all nodes; " +
        `to avoid this, add ${ownFolder ? "this line" : "these lines"} to ${findIgnoreFile(files)}: ${ownFolder ?? paths.join(", ")}`,
    );
  }
  return [...warnings];
}

/** The files of Pulumi's CLI and of its local backend, for when no CLI can be asked. docs/architecture.md gives the reasons. */
import { createHash } from "node:crypto";
import { existsSync, lstatSync, readdirSync, readFileSync, realpathSync } from "node:fs";
import { homedir } from "node:os";
import { basename, join } from "node:path";
import { explainChangedInternal } from "./changed";

/** The Pulumi CLI's own folder, which the user's other projects share. */
export const pulumiHome = process.env.PULUMI_HOME || join(homedir(), ".pulumi");

/** The file in which Pulumi keeps the selected stack of a project. */
interface WorkspaceFile {
  /** Up to Pulumi 3.255. Those versions drop `stacks` when they write the file, so an entry in `stacks` is newer. */
  stack?: string;
  /** Since Pulumi 3.256: the selection by backend URL, spelled as Pulumi received it. */
  stacks?: Record<string, string>;
}

/**
 * The path of a project's workspace file; undefined if no stack is selected. Its name contains a hash of the path of
 * Pulumi.yaml. Since Pulumi 3.268 that is the real path, and the file for the typed path counts only without the other.
 *
 * @param folder the project folder as the user typed it, with symbolic links
 */
export function findWorkspaceFile(folder: string): string | undefined {
  const workspaces = join(pulumiHome, "workspaces");
  const files = existsSync(workspaces) ? readdirSync(workspaces) : [];
  const findFileOf = (path: string) => {
    const hash = createHash("sha1").update(path).digest("hex");
    return files.find((name) => name.endsWith(`-${hash}-workspace.json`));
  };
  const typed = join(folder, "Pulumi.yaml");
  const file = findFileOf(existsSync(typed) ? realpathSync(typed) : typed) ?? findFileOf(typed);
  return file === undefined ? undefined : join(workspaces, file);
}

export function readWorkspaceFile(file: string): WorkspaceFile {
  const workspace = readJson<WorkspaceFile>(file);
  const names = [workspace.stack ?? "", ...Object.values(workspace.stacks ?? {})];
  if (names.every((name) => typeof name === "string")) return workspace;
  throw explainChangedInternal(
    `the format of ${file}`,
    "delete that file and run: npx pulumi stack select",
  );
}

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

/** @param backend the folder that contains `.pulumi` */
export const hasStacks = (backend: string): boolean => existsSync(join(backend, ".pulumi/stacks"));

/** The resources of a stack in a local backend; none if it has no such stack. */
export function readCheckpoint<Resource>(
  backend: string,
  project: string,
  stack: string,
): Resource[] {
  const file = join(backend, ".pulumi/stacks", project, `${basename(stack)}.json`);
  if (!existsSync(file)) return [];
  const { checkpoint, version } = readJson<{
    version?: number;
    checkpoint?: { latest?: { resources?: Resource[] } };
  }>(file);
  if (version !== undefined && !checkpoint)
    throw explainChangedInternal(
      `the format of ${file}`,
      "return to the CLI that you used before, with pulumi stack export and import",
    );
  return checkpoint?.latest?.resources ?? [];
}

function readLockFolder(backend: string): string[] {
  const locks = join(backend, ".pulumi/locks");
  return existsSync(locks) ? readdirSync(locks, { recursive: true, encoding: "utf8" }) : [];
}

/** The lock files of running and interrupted updates in a local backend, such as `organization/PROJECT/STACK/ID.json`. */
export function listLocks(backend: string): string[] {
  // macOS leaves a file `._NAME` beside each file on some disks.
  return readLockFolder(backend).filter(
    (file) => file.endsWith(".json") && !basename(file).startsWith("."),
  );
}

const listLocksOf = (backend: string, project: string, stack: string) =>
  listLocks(backend).filter((file) => file.startsWith(`organization/${project}/${stack}/`));

export const hasLock = (backend: string, project: string, stack: string): boolean =>
  listLocksOf(backend, project, stack).length > 0;

export interface LockHolder {
  pid: number;
  hostname?: string;
}

/** The processes in a stack's locks. @throws if a lock vanishes meanwhile */
export const listLockHolders = (backend: string, project: string, stack: string): LockHolder[] =>
  listLocksOf(backend, project, stack)
    .map((file) => readJson<LockHolder>(join(backend, ".pulumi/locks", file)))
    .filter(({ pid }) => pid !== undefined);

/** The empty files among the locks. A full disk leaves one, which Pulumi then fails to read as a lock. */
export const listEmptyLocks = (backend: string): { path: string; ageMs: number }[] =>
  readLockFolder(backend).flatMap((file) => {
    const path = join(backend, ".pulumi/locks", file);
    const stats = lstatSync(path, { throwIfNoEntry: false });
    return stats?.isFile() && stats.size === 0 ? [{ path, ageMs: Date.now() - stats.mtimeMs }] : [];
  });

const readJson = <T>(file: string) => JSON.parse(readFileSync(file, "utf8") || "{}") as T;

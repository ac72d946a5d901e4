/** The git commits from which the images of a site were built. They name the versions for people. */
import { posix, relative } from "node:path";
import { readIgnored } from "../engine/dockerignore";
import { ignoreErrors, ignoreInaccessible, ProgramFailed } from "../engine/errors";
import { spawnAsync } from "../engine/spawnAsync";
import type { SourceFolder } from "./fileSources";

export interface Commit {
  /** Abbreviated. */
  hash: string;
  /** One line without control characters. */
  subject: string;
  /** Set if the build used files that differ from the commit. */
  isDirty?: true;
}

/** By image id; on a Swarm by the image's name in the registry. */
export type Commits = Record<string, Commit>;

/** Pulumi writes its whole state after each step, and git allows a subject of any length. */
const MAX_SUBJECT_LENGTH = 200;

/**
 * Such as `4be1f2c`, or `4be1f2c-dirty-8d4c`. Uncommitted builds share their commit, so the image tells them apart.
 *
 * @param image its id, or a name that ends with one
 */
export const nameCommit = ({ hash, isDirty }: Commit, image: string): string =>
  isDirty ? `${hash}-dirty-${image.split(":").at(-1)!.slice(0, 4)}` : hash;

/** Reads the commits of images. It asks git each question once, because many services can share a folder. */
export class CommitReader {
  private readonly outputs = new Map<string, Promise<string | undefined>>();

  /**
   * The commit that is checked out in the first folder, which need not be in the same repository as the Pulumi project.
   *
   * @param folders the files of one image
   * @returns undefined unless git tracks files in that folder
   */
  async read(folders: SourceFolder[]): Promise<Commit | undefined> {
    const folder = folders[0]?.folder;
    if (folder === undefined || !(await this.query(folder, "ls-tree", "--name-only", "HEAD"))) {
      return undefined;
    }
    const line = await this.query(folder, "log", "-1", "--no-show-signature", "--format=%h %s");
    const [, hash, text] = /^([0-9a-f]+) (.*)/s.exec(line ?? "") ?? [];
    if (!hash) return undefined;
    const characters = [...text.replace(/[\p{Cc}\p{Bidi_Control}]/gu, " ").trim()];
    const subject = characters.slice(0, MAX_SUBJECT_LENGTH).join("");
    const changes = await Promise.all(folders.map((source) => this.hasUncommittedChanges(source)));
    return { hash, subject, ...(changes.includes(true) && { isDirty: true }) };
  }

  /** Only the files of the build count, so that `pulumi config set` in the same repository marks no version. */
  private async hasUncommittedChanges(source: SourceFolder): Promise<boolean> {
    const { folder, ignored = readIgnored(source) } = source;
    const dockerfile = relative(folder, source.dockerfile);
    const paths = dockerfile.startsWith("../") ? [".", dockerfile] : ["."];
    const options = ["--porcelain", "-z", "--no-renames", "--untracked-files=all"];
    const [prefix = "", status = ""] = await Promise.all([
      this.query(folder, "rev-parse", "--show-prefix"),
      this.query(folder, "status", ...options, "--", ...paths),
    ]);
    // Each entry has two letters and a space before its path, which is relative to the root of the repository.
    return status
      .split("\0")
      .filter(Boolean)
      .map((entry) => posix.relative(`/${prefix.trimEnd()}`, `/${entry.slice(3)}`))
      .some((path) => path === dockerfile || !ignored.has(path));
  }

  /** @returns undefined if git fails, or is not installed */
  private query(folder: string, ...args: string[]): Promise<string | undefined> {
    const command = ["git", "--no-optional-locks", "--literal-pathspecs", ...args];
    return this.outputs.getOrInsertComputed([folder, ...args].join("\0"), () =>
      spawnAsync(command, { cwd: folder, detached: false })
        .catch(ignoreErrors(ProgramFailed))
        .catch(ignoreInaccessible),
    );
  }
}

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Stack files have the settings of the checkout's owner, on which no test may depend. */
const STACK_FILES = "/Pulumi.*.yaml";

/** Lists the files for a test's copy of a checkout: all except the stack files and what .gitignore names. */
export function listCheckoutFiles(checkout: string): string[] {
  // A download has no repository, or is inside an unrelated one. For an empty repository, every file is untracked.
  const repository = mkdtempSync(join(tmpdir(), "empty-repository-"));
  const git = (...args: string[]) =>
    execFileSync("git", [`--git-dir=${repository}`, "--work-tree=.", ...args], {
      cwd: checkout,
      encoding: "utf8",
      // In a git hook, this variable names the index of the real repository.
      env: { ...process.env, GIT_INDEX_FILE: undefined },
    });
  try {
    git("init", "--quiet");
    const excluded = ["--exclude-per-directory=.gitignore", `--exclude=${STACK_FILES}`];
    const paths = git("ls-files", "--others", "-z", ...excluded).split("\0");
    // Git lists a nested repository as a folder.
    return paths.filter((path) => path !== "" && !path.endsWith("/"));
  } finally {
    rmSync(repository, { recursive: true });
  }
}

/** The results of long runs, from which `npm run test:long -- --resume` continues. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** One line for each run of a test file: outcome, duration, commit and path, separated by tabs. */
export const RESULTS_FILE = "test/long-results.tsv";

const NO_COMMIT = "no commit";

/** `partial` if the run has left out some of the file's tests, as `-t` does. */
export type Outcome = "passed" | "failed" | "partial";

interface Result {
  outcome: Outcome;
  seconds: number;
  commit: string;
  file: string;
}

export function saveResult(checkout: string, { outcome, seconds, commit, file }: Result): void {
  appendFileSync(join(checkout, RESULTS_FILE), `${outcome}\t${seconds} s\t${commit}\t${file}\n`);
}

/** The test files whose last complete run on this commit has passed. */
export function listPassed(checkout: string, commit: string): Set<string> {
  const passed = new Set<string>();
  const path = join(checkout, RESULTS_FILE);
  if (commit === NO_COMMIT || !existsSync(path)) return passed;
  for (const line of readFileSync(path, "utf8").split("\n")) {
    const [outcome, , tested, file] = line.split("\t");
    if (tested !== commit) continue;
    if (outcome === "passed") passed.add(file);
    if (outcome === "failed") passed.delete(file);
  }
  return passed;
}

/** The checked-out commit. Uncommitted edits add their digest, so that their results do not count for the commit itself. */
export function readCommit(checkout: string): string {
  if (!existsSync(join(checkout, ".git"))) return NO_COMMIT;
  const git = (...args: string[]) =>
    execFileSync("git", args, { cwd: checkout, encoding: "utf8", maxBuffer: Infinity });
  const commit = git("rev-parse", "--short=8", "HEAD").trim();
  // No test reads the stack files.
  const changes = git("diff", "--binary", "HEAD", "--", ":!Pulumi.*.yaml");
  // A new file at the top level may be the log of this run. Git lists a nested repository as a folder.
  const added = git("ls-files", "--others", "--exclude-standard", "-z", "--", "*/*")
    .split("\0")
    .filter((path) => path !== "" && !path.endsWith("/"));
  if (changes === "" && added.length === 0) return commit;
  const digest = createHash("sha256").update(changes);
  for (const path of added) digest.update(path).update(readFileSync(join(checkout, path)));
  return `${commit}+${digest.digest("hex").slice(0, 8)}`;
}

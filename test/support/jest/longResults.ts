/** The results of long runs, from which `npm run test:long -- --resume` continues. */
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";

/** One line for each run of a test file: outcome, duration, commit and path, separated by tabs. */
export const RESULTS_FILE = "test/long-results.tsv";

const NO_COMMIT = "no commit";

const SELECTING_CASES = ["PLAIN_PULUMI", "ROUNDS", "SEED", "SEEDS", "SEQUENCE"];

/** `partial` if `-t` or `MAY_SKIP` has left out some of the file's tests, or if the checkout was edited while it ran. */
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

/**
 * The checked-out commit. Uncommitted edits and the variables that select other cases add their digest, so that such
 * results do not count for the commit itself.
 */
export function readCommit(checkout: string): string {
  // A download can be inside an unrelated repository.
  if (!existsSync(join(checkout, ".git"))) return NO_COMMIT;
  const git = (...args: string[]) =>
    execFileSync("git", args, { cwd: checkout, encoding: "utf8", maxBuffer: Infinity });
  try {
    const commit = git("rev-parse", "--short=8", "HEAD").trim();
    // At the top level, only new source files count: another file may be the log of this run.
    const added = git("ls-files", "--others", "--exclude-standard", "-z", "*/*", "*.ts", "*js")
      .split("\0")
      .filter((path) => statSync(join(checkout, path), { throwIfNoEntry: false })?.isFile());
    const differences = [
      // No test reads the stack files.
      git("diff", "--binary", "HEAD", "--", ":!Pulumi.*.yaml"),
      ...added.map((path) => path + readFileSync(join(checkout, path), "base64")),
      ...SELECTING_CASES.map((name) => (process.env[name] ? name + process.env[name] : "")),
    ].join("");
    if (differences === "") return commit;
    return `${commit}+${createHash("sha256").update(differences).digest("hex").slice(0, 8)}`;
  } catch {
    // A repository can be empty, or belong to another user. The tests run nevertheless.
    return NO_COMMIT;
  }
}

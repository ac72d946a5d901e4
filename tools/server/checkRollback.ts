/**
 * `update` runs this in the project's folder before it merges: checkRollback.ts COMMIT [OPTIONS]
 * Fails if a rollback would keep the commit from serving.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { isDeepStrictEqual, parseArgs } from "node:util";
import { parseDocument } from "yaml";
import { formatUnset } from "../../lib/settings/hints";
import { stackFileOf, type StackFile } from "../../lib/settings/pulumiFiles";
import { runCommand } from "../cli/command";
import { StackChooser } from "../stack/chooser";

/** Empty if git does not have the file or the revision. */
const queryGit = (...args: string[]) => spawnSync("git", args, { encoding: "utf8" }).stdout;

const readCommitted = (commit: string, file: string) => queryGit("show", `${commit}:./${file}`);

const hasNewCommits = (from: string, to: string) =>
  queryGit("rev-list", "--max-count=1", `${from}..${to}`) !== "";

/** A stack file without its formatting. Syntax errors are tolerated, because the new commit may fix them. */
function parseContent(text: string) {
  const { config, ...others } = (parseDocument(text).toJS() ?? {}) as StackFile;
  const settings = new Map<string, string>();
  for (const [key, value] of Object.entries(config ?? {})) {
    settings.set(key, typeof value === "string" ? value : JSON.stringify(value));
  }
  return { settings, others, comments: text.match(/#.*/g) };
}

function findPin(text: string): string | undefined {
  const { settings } = parseContent(text);
  return [...settings].find(([key]) => key.endsWith(":rollback"))?.[1];
}

/** @returns how to end the rollback; undefined if none is in the commit's way */
function findRemedy(stack: string, file: string, commit: string): string | undefined {
  const pin = findPin(readFileSync(file, "utf8"));
  if (pin === undefined) return undefined;
  const unset = formatUnset("rollback", { stack });
  const isNew = hasNewCommits("HEAD", commit);
  if (pin === findPin(readCommitted("HEAD", file))) {
    if (!isNew || pin !== findPin(readCommitted(commit, file))) return undefined;
    // Settings take effect during a rollback too.
    if (queryGit("diff", "--name-only", "HEAD", commit, "--", ":/", ":!Pulumi.*.yaml") === "")
      return undefined;
    return `run this on your computer, then commit, push and deploy again:\n\n  ${unset}`;
  }
  // The deployment of another stack may have merged the commit since the rollback.
  const headAtRollback = `HEAD@{${statSync(file).mtime.toUTCString()}}`;
  if (!isNew && !hasNewCommits(headAtRollback, commit)) return undefined;
  return `run this on the server in ${process.cwd()}, then deploy again:\n\n  ${unset}`;
}

/** When Pulumi removes the pin, it also quotes all numbers. Git would then refuse to merge a change of the file. */
function undoReformatting(file: string): void {
  const committed = readCommitted("HEAD", file);
  const current = readFileSync(file, "utf8");
  if (committed === "" || committed === current) return;
  if (isDeepStrictEqual(parseContent(committed), parseContent(current))) {
    execFileSync("git", ["checkout", "--quiet", "HEAD", "--", file]);
  }
}

runCommand(async () => {
  const [commit, ...args] = process.argv.slice(2);
  const { values } = parseArgs({ args, options: { stack: { type: "string" } }, strict: false });
  const stack =
    typeof values.stack === "string" ? values.stack : (await new StackChooser().find()).stack.name;
  const file = stackFileOf(stack, ".");
  if (!existsSync(file)) return;
  const remedy = findRemedy(stack, file, commit);
  if (remedy) {
    throw new Error(
      `Nothing was deployed: stack ${stack} is rolled back, so the new commit would not serve.\n` +
        `To only start the earlier version, run on the server: npx scaling-lab start --stack ${stack}\n` +
        `To end the rollback, ${remedy}`,
    );
  }
  undoReformatting(file);
});

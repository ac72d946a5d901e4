/** Runs git and `npx scaling-lab review` in a test's folder. */
import { execFile, execFileSync } from "node:child_process";
import { promisify } from "node:util";

export function runGit(cwd: string, ...args: string[]): void {
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  execFileSync("git", [...author, ...args], { cwd, stdio: "pipe" });
}

export function commitAll(cwd: string): void {
  runGit(cwd, "add", "--all");
  // A clone ignores the stacks of the tests.
  runGit(cwd, "add", "--force", "--", ":(glob)Pulumi.*.yaml");
  runGit(cwd, "commit", "--quiet", "--allow-empty", "--message=change");
}

/** @param cwd a copy of this checkout */
export async function runReview(cwd: string, args: string[], env = process.env) {
  const command = ["tools/pulumi/bin/scaling-lab", "review", ...args];
  const running = promisify(execFile)(process.execPath, command, { cwd, env, maxBuffer: 2 ** 26 });
  const outcome = await running.catch((error: unknown) => error);
  const { code = 0, stdout, stderr } = outcome as { code?: number; stdout: string; stderr: string };
  return { code, markdown: stdout, stderr };
}

/** The heading of each stack without markup, by the stack's name. */
export function readHeadlines(markdown: string): Record<string, string> {
  const headings = markdown.replaceAll("`", "").matchAll(/^### Stack (\S+): (.*)$/gm);
  return Object.fromEntries([...headings].map(([, stack, headline]) => [stack, headline]));
}

/** A repair begins with a fault in the student's files, so neither an update nor a restart removes it. */
import { ProgramFailed, ignoreErrors } from "../../lib/engine/errors";
import { spawnAsync } from "../../lib/engine/spawnAsync";
import { confirm } from "../../tools/cli/command";
import { programFolder } from "../../tools/setup/paths";
import type { Stack } from "../../tools/stack/stack";
import type { Exercise } from "./catalog";
import { updateProgress } from "./progress";

const git = (args: string[], input?: string) =>
  spawnAsync(["git", ...args], { cwd: programFolder, input });

async function applyFault(diff: string): Promise<void> {
  // After an interruption, the fault may already be applied.
  const applied = await git(["apply", "--reverse", "--check"], diff).catch(
    ignoreErrors(ProgramFailed),
  );
  if (applied === undefined) await git(["apply"], diff);
  // Stage the fault, so that `git diff` does not give it away. Outside a repository, both commands fail.
  const files = [...diff.matchAll(/^\+\+\+ b\/(.+)$/gm)].map(([, file]) => file);
  await git(["add", "--", ...files]).catch(ignoreErrors(ProgramFailed));
}

export async function beginRepair({ id, diff, task }: Exercise, stack: Stack): Promise<void> {
  console.log(`Exercise ${id} puts a fault into the files of your lab, and deploys it.`);
  if (!process.stdin.isTTY) console.log("To begin, run this command in a terminal.");
  if (!(await confirm("Begin? This takes up to a minute."))) return;
  await applyFault(diff!);
  await stack.up();
  updateProgress(id, { began: Date.now() });
  console.log(`\n${task}\n`);
  console.log("Find the cause, remove it from the files, and run: npx pulumi up");
  console.log(`Then check it:  npx scaling-lab exercise ${id}`);
  console.log(`Hints:          npx scaling-lab exercise ${id} --hint`);
}

import { hostname } from "node:os";
import { command, confirm, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { askPulumi, runPulumi } from "./stack/runPulumi";
import { chooseStack } from "./stack/stack";
import { readState, requireOwnPending } from "./stack/state";

/** How Pulumi's file backend names the process that has locked a stack. */
const LOCK_HOLDER = /created by \S+@(\S+) \(pid (\d+)\)/g;

/**
 * Can be repeated at any time, and removes nothing.
 *
 * @param isForced whether to unlock the stack without a question
 * @param print gets what has changed in the state
 * @throws if another update may still run
 */
export async function repair(stack: string, isForced = false, print = console.log): Promise<void> {
  try {
    print(await refresh(stack));
  } catch (error) {
    // Explains the error if a newer version of this program wrote the state.
    await readState(stack);
    await allowUnlocking(error as Error, stack, isForced);
    await runPulumi("cancel", "--yes", "--stack", stack);
    print(await refresh(stack));
  }
}

/**
 * Returns if the lock that stopped Pulumi may be removed: its process is gone, or the user says so.
 *
 * @param error of Pulumi
 * @throws the same error if it is not about a lock
 */
async function allowUnlocking(error: Error, stack: string, isForced: boolean): Promise<void> {
  const holders = [...error.message.matchAll(LOCK_HOLDER)];
  if (holders.length === 0) throw error;
  const alive = holders.find(([, host, pid]) => host !== hostname() || isRunning(Number(pid)));
  if (alive === undefined || isForced) return;
  const problem = `process ${alive[2]} on ${alive[1]} has locked stack ${stack}`;
  if (await confirm(`${problem}. Unlock it? Answer yes only if no update runs any more.`)) return;
  const way = `npx scaling-lab repair --yes --stack ${stack}`;
  const help = `wait for its end. If no update runs any more, run: ${way}`;
  throw new Error(`${problem}: ${help}`, { cause: error });
}

/** @returns what has changed in the state */
async function refresh(stack: string): Promise<string> {
  await requireOwnPending(stack);
  const options = ["--yes", "--skip-preview", "--clear-pending-creates", "--suppress-progress"];
  const output = await askPulumi(["refresh", ...options, "--stack", stack]);
  const isSame = /Resources:\n( +\d+ unchanged\n)?\n/.test(output);
  return isSame ? "✓ Pulumi's state matches what Docker runs" : output;
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== "ESRCH";
  }
}

export default command({
  about: "Makes the next update possible after one that was interrupted.",
  details:
    "The site continues to serve. Unlocks the stack, and updates the state to what the engine has. The next update takes over " +
    "or replaces what the interrupted one has created.",
  supports: EVERY_KIND,
  touches: ["state"],
  options: {
    yes: { about: "unlocks the stack without a question, also if another update may still run" },
    stack: STACK,
  },
  run: ({ yes, stack }) => repair(chooseStack(stack), yes),
});

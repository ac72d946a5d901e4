import { styleText } from "node:util";
import { listImageSources } from "../images/buildContexts";
import { promptUser, command, STACK } from "../tools/cli/command";
import { UsageError } from "../tools/cli/usageError";
import type { CommandContext } from "../tools/cli/context";
import type { Stack } from "../tools/stack/stack";
import { CLUSTER_FOLDER } from "./cluster/cluster";
import { measureClusterAndLab } from "./cluster/measure";
import { checkStep, STEPS } from "./cluster/steps";
import { EXERCISES, findExercise, type Exercise } from "./exercises/catalog";
import { LAB_CHECKS } from "./exercises/checks";
import { requireUnixScripts } from "./exercises/lineEndings";
import { NotYet } from "./exercises/notYet";
import {
  askPrediction,
  printComparison,
  recordBaseline,
  recordOutcome,
} from "./exercises/prediction";
import { readProgress, updateProgress } from "./exercises/progress";
import { beginRepair } from "./exercises/repair";
import { RunningSite } from "./exercises/site";

const NEEDS_LAB = {
  instead: "The exercises need the lab of the course. Name its stack with: --stack NAME",
};

const REQUIRED = EXERCISES.filter(({ isOptional }) => !isOptional);

interface Result {
  isSolved: boolean;
  /** The first line is what the check observed. Any further lines are the output of a program. */
  text: string;
}

async function runCheck({ id, kind }: Exercise, context: CommandContext): Promise<string> {
  if (kind === "step") return checkStep(STEPS.find((step) => step.id === id)!);
  const site = await RunningSite.find(await context.chooser.choose());
  if (kind === "measurement") return measureClusterAndLab(site, context.catchInterruptions());
  for (const { folder } of listImageSources()) requireUnixScripts(folder);
  return LAB_CHECKS[Number(id)].check(site);
}

/** Checks an exercise, and records the result. */
async function check(exercise: Exercise, context: CommandContext): Promise<Result> {
  const stack = await context.chooser.choose();
  const { id, kind } = exercise;
  try {
    const text = await runCheck(exercise, context);
    if (kind === "change") await recordOutcome(exercise, await RunningSite.find(stack));
    updateProgress(id, { solved: readProgress()[id]?.solved ?? Date.now() });
    return { isSolved: true, text };
  } catch (error) {
    if (!(error instanceof NotYet)) throw error;
    return { isSolved: false, text: error.message };
  }
}

/** Wraps a text to the terminal's width, leaving room for an indentation of two. */
function wrap(text: string): string[] {
  const { columns } = process.stdout;
  if (!columns) return [text];
  return text.match(new RegExp(`\\S.{0,${Math.max(0, columns - 4)}}(?= |$)|\\S+`, "g")) ?? [];
}

const printGoal = ({ id, goal }: Exercise) => console.log(`Exercise ${id}: ${goal}`);

function printResult({ isSolved, text }: Result): void {
  const verdict = isSolved ? "Solved:" : "Not yet:";
  const [sentence, ...output] = text.split("\n");
  const paragraph = `${verdict} ${sentence}${output.length > 0 ? "" : "."}`;
  const coloured = styleText(isSolved ? "green" : "red", verdict);
  for (const line of wrap(paragraph)) console.log(`  ${line.replace(verdict, coloured)}`);
  for (const line of output) console.log(`    ${line}`);
}

function printNext(): void {
  const progress = readProgress();
  const unsolved = REQUIRED.filter(({ id }) => !progress[id]?.solved);
  const next = unsolved.length > 0 ? `. Next: npx scaling-lab exercise ${unsolved[0].id}` : "";
  console.log(`\n${REQUIRED.length - unsolved.length} of ${REQUIRED.length} solved${next}`);
}

/** Prints the task. For a change of the lab, also asks for a prediction. */
async function printTask(exercise: Exercise, stack: Stack, predictsAgain: boolean): Promise<void> {
  const { id, kind, task } = exercise;
  console.log(`\n${task}`);
  if (kind === "change" && process.stdin.isTTY) {
    const site = await RunningSite.find(stack);
    if (predictsAgain || !readProgress()[id]?.predicted) await askPrediction(exercise, site);
    recordBaseline(exercise, site);
  }
  console.log();
  if (kind === "step") console.log(`Logs:        docker compose logs    (in ${CLUSTER_FOLDER})`);
  if (kind === "change" || kind === "repair") console.log("Deploy it:   npx pulumi up");
  console.log(`Check it:    npx scaling-lab exercise ${id}`);
  console.log(`Hints:       npx scaling-lab exercise ${id} --hint`);
}

/** @returns whether the exercise is solved */
async function checkAndPrint(exercise: Exercise, context: CommandContext): Promise<boolean> {
  if (exercise.kind === "step") console.log("  Testing your cluster. This can take two minutes.");
  const result = await check(exercise, context);
  printResult(result);
  return result.isSolved;
}

async function checkOne(exercise: Exercise, context: CommandContext, predictsAgain: boolean) {
  const stack = await context.chooser.choose();
  const progress = readProgress()[exercise.id];
  // A repair cannot be checked before its fault is applied, because an intact lab would pass.
  if (exercise.kind === "repair" && progress === undefined) {
    await beginRepair(exercise, stack);
    return false;
  }
  printGoal(exercise);
  // A failing step check is slow, so a student who is just beginning the step gets only the task.
  const isBeginning = exercise.kind === "step" && progress === undefined && process.stdin.isTTY;
  if (isBeginning || !(await checkAndPrint(exercise, context))) {
    updateProgress(exercise.id, { began: progress?.began ?? Date.now() });
    await printTask(exercise, stack, predictsAgain);
    return false;
  }
  if (process.stdin.isTTY) {
    printComparison(exercise);
    console.log(`\n${exercise.explanation.replace(/^(## |```.*\n)/gm, "").trimEnd()}`);
  }
  printNext();
  return true;
}

/** @returns whether all printed exercises are solved */
async function checkAll(context: CommandContext): Promise<boolean> {
  const progress = readProgress();
  const unsolved: Exercise[] = [];
  for (const exercise of EXERCISES) {
    const { id, kind, isOptional } = exercise;
    const isBegun = progress[id] !== undefined;
    // Each step builds on the previous one.
    if (kind === "step" && unsolved.length > 0) continue;
    // The measurement and the repairs start only when the student names them.
    if (kind === "measurement" || (kind === "repair" && !isBegun)) continue;
    // The check of a step prints its actions, which belong below the goal.
    if (kind === "step") printGoal(exercise);
    const result = await check(exercise, context);
    if (isOptional && !isBegun && !result.isSolved) continue;
    if (kind !== "step") printGoal(exercise);
    printResult(result);
    if (!result.isSolved) unsolved.push(exercise);
  }
  printNext();
  return unsolved.length === 0;
}

async function printHints({ hints }: Exercise): Promise<void> {
  for (const [i, hint] of hints.entries()) {
    if (i > 0) await promptUser("\nTo see the next hint, press Enter. ");
    console.log(`- ${hint}`);
  }
}

export default command({
  about: "Checks whether you have solved the exercises of the course.",
  details:
    "The exercises are in docs/lab.md. With a name or a number, it checks this exercise and says what to do. Without one, it " +
    "checks all of them. Exit codes: 0 solved, 1 not yet, 3 the check could not run.",
  supports: { lab: true, compose: NEEDS_LAB, program: NEEDS_LAB, swarm: NEEDS_LAB },
  touches: ["cluster", "site", "state", "files"],
  operands: "[EXERCISE]",
  options: {
    hint: { about: "shows the hints of an exercise, one after the other" },
    predict: { about: "asks again for your prediction of an unsolved exercise" },
    stack: STACK,
  },
  failed: 3,
  async run({ hint, predict }, operands, context) {
    if (operands.length === 0 && !hint && !predict) {
      return (await checkAll(context)) ? 0 : 1;
    }
    const exercise = operands.length === 1 ? findExercise(operands[0]) : undefined;
    if (exercise === undefined) {
      const got = operands.join(" ") || "nothing";
      const names = EXERCISES.map(({ id }) => id).filter((id) => !/\d/.test(id));
      const numbers = `a number from 0 to ${LAB_CHECKS.length - 1}`;
      throw new UsageError(`EXERCISE: got ${got}, expected ${names.join(", ")} or ${numbers}`);
    }
    if (hint) return printHints(exercise);
    return (await checkOne(exercise, context, predict)) ? 0 : 1;
  },
});

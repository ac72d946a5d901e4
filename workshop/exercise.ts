import { styleText } from "node:util";
import { runAside } from "../lib/engine/runAside";
import { ask, command, confirm, STACK, UsageError } from "../tools/cli/command";
import { program } from "../tools/setup/places";
import { askPulumi } from "../tools/stack/runPulumi";
import { chooseStack } from "../tools/stack/stack";
import { EXERCISES } from "./exercises/checks";
import { readExercise, readProgress, saveProgress, type Progress } from "./exercises/progress";
import { NotYet, RunningSite } from "./exercises/site";

const NEEDS_LAB = {
  instead: "The exercises need the lab of the course. Name its stack with: --stack NAME",
};

const ALL = [...EXERCISES.keys()];
const isRepair = (number: number) => readExercise(number).questions.length === 0;

/** Checks an exercise and says the result. @returns whether the site solves it */
async function check(number: number, site: RunningSite): Promise<boolean> {
  console.log(`Exercise ${number}: ${readExercise(number).goal}`);
  try {
    console.log(`  ${styleText("green", "Solved:")} ${await EXERCISES[number].check(site)}.`);
    return true;
  } catch (error) {
    if (!(error instanceof NotYet)) throw error;
    console.log(`  ${styleText("red", "Not yet:")} ${error.message}.`);
    return false;
  }
}

/** Puts the fault of a repair into the student's sources and site. So neither an update nor a restart removes it. */
async function breakSite(number: number, stack: string): Promise<Progress | undefined> {
  console.log(`Exercise ${number} puts a fault into your site. It begins only in a terminal.`);
  if (!(await confirm("Begin? This takes up to a minute."))) return undefined;
  const input = readExercise(number).diff;
  const apply = (...options: string[]) =>
    runAside(["git", "apply", ...options], { cwd: program, input });
  // After an interruption, the sources have the fault already.
  await apply("--reverse", "--check").catch(() => apply());
  await askPulumi(["up", "--yes", "--skip-preview", "--stack", stack]);
  console.log("Done. Find the fault and repair it. Then repeat this. Hints: --hint");
  return { began: Date.now() };
}

/** Makes lists of names comparable. */
const sortNames = (text = "") =>
  [...new Set(text.toLowerCase().match(/[\w.-]+/g))].sort().join(" ") || "none";

async function predict(number: number, site: RunningSite): Promise<Progress> {
  console.log("\nBefore you change anything: what will happen? Answer with names, or none.");
  const predicted: string[] = [];
  for (const question of readExercise(number).questions) {
    predicted.push(sortNames(await ask(`  ${question} `)));
  }
  console.log("\nNow change the program, run npx pulumi up, and repeat this. Hints: --hint");
  return { began: Date.now(), before: site.ids, predicted };
}

/** Compares the prediction with what has happened. Then shows why, and a solution. */
async function explain(number: number, site: RunningSite, progress: Progress): Promise<void> {
  const { answer, questions } = readExercise(number);
  const { before, predicted = [] } = progress;
  if (before && !progress.happened) {
    const { ids } = site;
    const replaced = Object.keys(ids).filter((it) => before[it] && before[it] !== ids[it]);
    const answers = [replaced.join(" "), await EXERCISES[number].read?.(site)];
    progress.happened = questions.map((_, i) => sortNames(answers[i]));
  }
  for (const [i, right] of (progress.happened ?? []).entries()) {
    const result = predicted[i] === right ? styleText("green", "Right.") : `It was: ${right}.`;
    console.log(`\n${questions[i]}\n  You predicted: ${predicted[i]}. ${result}`);
  }
  console.log(`\n${answer.replace(/^(## |```.*\n)/gm, "")}`);
}

export default command({
  about: "Checks whether your site solves the exercises of the course.",
  details:
    "The exercises are in docs/lab.md. In a terminal, the check of one exercise also asks what you predict, and explains the " +
    "solution. Exit codes: 0 solved, 1 not yet, 3 the site could not be read.",
  supports: { lab: true, compose: NEEDS_LAB, program: NEEDS_LAB, swarm: NEEDS_LAB },
  touches: ["site", "state", "files"],
  operands: "[TASK]",
  options: {
    hint: { about: "shows the hints of an exercise, one after the other" },
    stack: STACK,
  },
  failed: 3,
  async run({ hint, stack: named }, [asked, ...more]) {
    const chosen = ALL.filter((it) => [undefined, String(it)].includes(asked));
    if (chosen.length === 0 || more.length > 0 || (hint && !asked)) {
      const got = [asked, ...more].join(" ") || "nothing";
      throw new UsageError(`TASK: got ${got}, expected a number from 0 to ${ALL.at(-1)}`);
    }
    const [number] = chosen;
    if (hint) {
      for (const [i, text] of readExercise(number).hints.entries()) {
        if (i > 0) await ask("\nTo see the next hint, press Enter. ");
        console.log(`- ${text}`);
      }
      return;
    }
    const all = readProgress();
    const stack = chooseStack(named);
    // Without its fault, each site would solve a repair.
    const ready = chosen.filter((it) => all[it] || !isRepair(it));
    if (ready.length === 0) {
      all[number] = await breakSite(number, stack);
      saveProgress(all);
      return 1;
    }
    const site = await RunningSite.find(stack);
    let isSolved = true;
    for (const number of ready) {
      if (await check(number, site)) (all[number] ??= {}).solved ??= Date.now();
      else isSolved = false;
    }
    if (asked && process.stdin.isTTY) {
      if (isSolved) await explain(number, site, all[number]!);
      else all[number] ??= await predict(number, site);
    }
    saveProgress(all);
    const open = ALL.filter((it) => !all[it]?.solved);
    const next = open.length > 0 ? `, next: ${open[0]}. ${readExercise(open[0]).title}` : "";
    console.log(`\n${ALL.length - open.length} of ${ALL.length} solved${next}`);
    return isSolved ? 0 : 1;
  },
});

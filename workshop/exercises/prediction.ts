/** Before changing the lab, the student predicts the effect. Afterwards the prediction is compared with the result. */
import { styleText } from "node:util";
import { promptUser } from "../../tools/cli/command";
import type { Stack } from "../../tools/stack/stack";
import type { Exercise } from "./catalog";
import { LAB_CHECKS } from "./checks";
import { readProgress, updateProgress } from "./progress";
import type { RunningSite } from "./site";

const NONE = "none";
/** Recorded instead of the replaced containers if several updates ran, so that the solution's effect is unclear. */
const UNKNOWN = "unknown";

/** Makes lists of names comparable. */
const sortNames = (text = "") =>
  [...new Set(text.toLowerCase().match(/[\w.-]+/g))].sort().join(" ") || NONE;

/** @returns the sorted names, or undefined if the answer is neither `none` nor a list of container names */
export function parsePrediction(answer: string, containers: string[]): string | undefined {
  if (!/\w/.test(answer)) return undefined;
  const names = sortNames(answer);
  const isKnown = (name: string) => containers.includes(name) || /^spare\d+$/.test(name);
  return names === NONE || names.split(" ").every(isKnown) ? names : undefined;
}

export async function askPrediction({ id, questions }: Exercise, site: RunningSite): Promise<void> {
  const containers = Object.keys(site.ids);
  const allowed = `Answer with names of containers (${containers.join(", ")}), or with: ${NONE}`;
  console.log(`\nPredict the effect before you change anything.\n${allowed}`);
  const predicted: string[] = [];
  while (predicted.length < questions.length) {
    const names = parsePrediction(
      (await promptUser(`  ${questions[predicted.length]} `))!,
      containers,
    );
    if (names === undefined) console.log(`  ${allowed}`);
    else predicted.push(names);
  }
  updateProgress(id, { predicted });
  console.log(`To predict again: npx scaling-lab exercise ${id} --predict`);
}

/** Records the lab's containers while the exercise is still unsolved. */
export const recordBaseline = ({ id }: Exercise, site: RunningSite): void =>
  updateProgress(id, { before: site.ids, beforeAt: Date.now() });

interface HistoryEntry {
  kind: string;
  startTime: string;
  resourceChanges?: Record<string, number>;
}

/** Counts the updates that changed something. @param since Unix time in ms */
async function countUpdates(stack: Stack, since: number): Promise<number> {
  const history = JSON.parse(await stack.run(["stack", "history", "--json"])) as HistoryEntry[];
  // Pulumi records whole seconds.
  const sinceSecond = since - (since % 1000);
  return history.filter(({ kind, startTime, resourceChanges = {} }) => {
    const hasChanges = Object.keys(resourceChanges).some((operation) => operation !== "same");
    return kind === "update" && hasChanges && Date.parse(startTime) >= sinceSecond;
  }).length;
}

/** Records the actual effect, the first time that a check finds the exercise solved. */
export async function recordOutcome({ id, questions }: Exercise, site: RunningSite): Promise<void> {
  const { before, began = 0, beforeAt = began, happened } = readProgress()[id] ?? {};
  if (before === undefined || happened !== undefined) return;
  const replaced = Object.keys(before).filter((name) => site.ids[name] !== before[name]);
  const isOnlyUpdate = (await countUpdates(site.stack, beforeAt)) === 1;
  const answers = [
    isOnlyUpdate ? sortNames(replaced.join(" ")) : UNKNOWN,
    sortNames(await LAB_CHECKS[Number(id)].read?.(site)),
  ];
  updateProgress(id, { happened: answers.slice(0, questions.length) });
}

function formatResult(predicted: string, happened: string): string {
  if (happened === UNKNOWN)
    return "Several updates have run, or their history is deleted, so this is not compared.";
  return predicted === happened ? styleText("green", "Right.") : `It was: ${happened}.`;
}

export function printComparison({ id, questions }: Exercise): void {
  const { predicted, happened } = readProgress()[id] ?? {};
  if (predicted === undefined || happened === undefined) return;
  for (const [i, question] of questions.entries()) {
    const result = formatResult(predicted[i], happened[i]);
    console.log(`\n${question}\n  You predicted: ${predicted[i]}. ${result}`);
  }
}

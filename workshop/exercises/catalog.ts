/** All exercises in the order of docs/lab.md, with their texts from the Markdown files in this folder. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { STEPS } from "../cluster/steps";

/** A `step` builds the student's cluster. A `change` or a `repair` works on the finished lab, and has a numeric id. */
type Kind = "step" | "measurement" | "change" | "repair";

export interface Exercise {
  id: string;
  kind: Kind;
  isOptional: boolean;
  title: string;
  goal: string;
  /** What to do; for a repair, the symptom. */
  task: string;
  /** What the student predicts before a change. */
  questions: string[];
  hints: string[];
  /** Why the solution works. For a change, this includes the solution. */
  explanation: string;
  /** The solution of a change, or the fault of a repair. */
  diff?: string;
}

function readExercise(id: string, kind: Kind, isOptional = false): Exercise {
  const text = readFileSync(join(__dirname, `${id}.md`), "utf8");
  const [head, ...sections] = text.split(/^## /m);
  const [title, goal] = head.slice("# ".length).trim().split("\n\n");
  const readSection = (name: string) =>
    sections.find((section) => section.startsWith(`${name}\n`))?.slice(name.length) ?? "";
  const readList = (name: string) => readSection(name).trimEnd().split("\n- ").slice(1);
  return {
    id,
    kind,
    isOptional,
    title,
    goal,
    task: readSection("Task").trim(),
    questions: readList("Predict"),
    hints: readList("Hints"),
    explanation: text.slice(text.indexOf("## Why")),
    diff: /^```diff\n([^]+)```$/m.exec(text)?.[1],
  };
}

export const EXERCISES: Exercise[] = [
  ...STEPS.map(({ id }) => readExercise(id, "step")),
  readExercise("measure", "measurement"),
  readExercise("0", "change"),
  readExercise("6", "change"),
  readExercise("9", "repair"),
  ...["1", "2", "3", "4", "5"].map((id) => readExercise(id, "change", true)),
  ...["7", "8"].map((id) => readExercise(id, "repair", true)),
];

export const findExercise = (id: string): Exercise | undefined =>
  EXERCISES.find((exercise) => exercise.id === id);

/** Checks that the texts and the solutions of the course fit each other and the program. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { STEPS } from "../../workshop/cluster/steps";
import { EXERCISES, findExercise } from "../../workshop/exercises/catalog";
import { commandsIn } from "../support/manual/commandsIn";
import { solveStep } from "../support/manual/course";

test.each(EXERCISES)(
  "exercise $id is complete, fits into 80 columns, and its diff applies",
  (exercise) => {
    const { id, kind, goal, task, questions, hints, explanation, diff } = exercise;
    const parts = [
      `Exercise ${id}: ${goal}`,
      task,
      ...questions,
      ...hints.map((hint) => `- ${hint}`),
    ];
    const text = [...parts, explanation.replace(diff ?? "", "")].join("\n");
    expect(text.split("\n").filter((line) => line.length > 80)).toEqual([]);
    expect([task, hints[0], explanation].map(Boolean)).toEqual([true, true, true]);
    expect(questions.length > 0).toBe(kind === "change");
    if (kind !== "change" && kind !== "repair") return;
    // A change to the program can make the diff stale.
    execFileSync("git", ["apply", "--check"], { input: diff, stdio: ["pipe", "pipe", "inherit"] });
  },
);

test("the released numbers are still exercises", () => {
  expect([..."0123456789"].filter((id) => findExercise(id) === undefined)).toEqual([]);
});

test("the required exercises with a number come in ascending order", () => {
  const required = EXERCISES.filter(({ id, isOptional }) => !isOptional && /\d/.test(id));
  expect(required.map(({ id }) => id)).toEqual(["0", "6", "9"]);
});

test("the course has a command for each required exercise, and for no other", () => {
  const commands = readFileSync("docs/lab.md", "utf8").matchAll(
    /^npx scaling-lab exercise (\w+)/gm,
  );
  const required = EXERCISES.filter(({ isOptional }) => !isOptional);
  expect([...commands].map(([, id]) => id)).toEqual(required.map(({ id }) => id));
});

test.each(["`syslog` logging driver", "`.dockerignore`", "`server-template`"])(
  "the course explains %s",
  (topic) => expect(readFileSync("docs/lab.md", "utf8")).toContain(topic),
);

test("the first preview of the course is the short one", () => {
  const first = commandsIn("docs/lab.md").find((command) => command.includes("pulumi preview"));
  expect(first).toBe("npx pulumi preview");
});

test("the stored solutions apply to workshop/start, one after the other", () => {
  const folder = mkdtempSync(join(tmpdir(), "course-"));
  try {
    cpSync("workshop/start", join(folder, "workshop/start"), { recursive: true });
    expect(() => STEPS.forEach(({ id }) => solveStep(folder, id))).not.toThrow();
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("the course needs neither the port that replaces 80 on a laptop, nor a second loopback address", () => {
  const [, port] = /config set httpPort (\d+)/.exec(readFileSync("docs/requirements.md", "utf8"))!;
  expect(readFileSync("workshop/start/.env", "utf8")).not.toContain(port);
  expect(readFileSync("docs/lab.md", "utf8")).not.toMatch(/127\.0\.0\.(?!1\b|11\b)/);
});

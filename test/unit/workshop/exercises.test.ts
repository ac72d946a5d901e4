/** Tests the texts and calculations of the course. `course` and `exercises` in test/e2e/slow run on a real engine. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Exchange } from "../../../tools/live/load";
import { formatMeasurement, summarizeEvents } from "../../../workshop/cluster/measurement";
import { fetchText } from "../../../workshop/cluster/problems";
import { STEPS } from "../../../workshop/cluster/steps";
import { EXERCISES, findExercise } from "../../../workshop/exercises/catalog";
import { parsePrediction } from "../../../workshop/exercises/prediction";
import { commandsIn } from "../../support/manual/commandsIn";
import { solveStep } from "../../support/manual/course";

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

test.each([
  ["S2, s1 s1", "s1 s2"],
  ["None", "none"],
  ["s1 spare1", "s1 spare1"],
  ["", undefined],
  ["?", undefined],
  ["none s1", undefined],
  ["npx scaling-lab exercise 4", undefined],
])("the prediction %j means %j", (answer, names) =>
  expect(parsePrediction(answer, ["ha", "s1", "s2"])).toBe(names),
);

test("a measurement assigns each lost request and each new node to its event", () => {
  const served = (at: number, node: string): Exchange => ({ at, took: 1, node });
  const lost = (at: number): Exchange => ({ at, took: 1, lost: "status 503" });
  const startedAt = [2000, 12_000, 22_000, 32_000];
  const successes = [served(0, "s1"), served(3000, "s1"), served(4500, "a"), served(13_000, "b")];
  const cluster = summarizeEvents(
    [...successes, lost(22_100), lost(23_600), lost(37_800)],
    startedAt,
  );
  const lab = summarizeEvents(successes.slice(0, 3), startedAt);
  expect(formatMeasurement({ at: "", nodeCount: 1, cluster, lab }).split("\n").slice(0, 5)).toEqual(
    [
      "Event         Your cluster                  Finished lab",
      "docker start  0 lost, in use after 2.5 s    0 lost, in use after 2.5 s",
      "docker start  0 lost, in use after 1.0 s    0 lost, never used",
      "docker stop   2 lost, the last after 1.6 s  0 lost",
      "docker kill   1 lost, the last after 5.8 s  0 lost",
    ],
  );
});

test("a request fails at once if Docker accepts the connection before HAProxy listens", async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  expect(await fetchText(url).finally(() => server.close())).toBeUndefined();
});

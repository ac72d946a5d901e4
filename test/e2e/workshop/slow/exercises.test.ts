/**
 * The numbered exercises of docs/lab.md, each with an untouched clone, a typical mistake, and the course's solution.
 * Then the repair exercises, which neither an update nor a restart may solve.
 */
import { execFileSync, spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { findExercise } from "../../../../workshop/exercises/catalog";
import { scenario } from "../../../support/jest/scenario";
import { engine, LabCheckout, type Outcome } from "../../../support/lab/checkout";
import { LIGHT_LOAD, underLoad } from "../../../support/traffic/load";
import { expectNoLossUnlessBalancerReplaced } from "../../../support/releases/release";

const NAME = "e2e-exercises";

interface Mistake {
  file: string;
  /** The text that the mistake replaces; empty for a new file. */
  from: string;
  to: string;
  /** What the command says about the mistake. */
  complaint: string;
}

const TEMPLATE = "lib/haproxy/haproxy.cfg.hbs";

/** The index is the number of the exercise. */
const MISTAKES: Mistake[] = [
  {
    file: "index.ts",
    from: "  const balancer = ",
    to: `  new docker.Container("database", { image: images.base, entrypoints: ["sleep", "infinity"], init: true });\n  const balancer = `,
    complaint: "s1 gets no PONG from database:6379: getaddrinfo ENOTFOUND database",
  },
  {
    file: "images/webapp/rootfs/etc/s6/clock/run",
    from: "",
    to: "#!/bin/sh\nexec date\n",
    complaint: "clock ",
  },
  {
    file: "images/webapp/rootfs/etc/serf/colour.json",
    from: "",
    to: '{ "tags": { "color": "green" } }',
    complaint: "ha knows no colour of s1, s2",
  },
  {
    file: "images/webapp/rootfs/etc/serf/joined.json",
    from: "",
    to: '{ "event_handlers": ["member-join=cut -f 1 >>/tmp/joined"] }',
    complaint: "/tmp/joined in s1 also contains ha",
  },
  {
    file: TEMPLATE,
    from: "  default_backend nodes\n",
    to: "  default_backend nodes\n  http-response set-header x-nodes 2\n",
    complaint: "x-nodes was 2, and 2 with one more node",
  },
  {
    file: "images/ha/src/nodesFolder.ts",
    from: "stringify(node)",
    to: 'stringify({ ...node, url: "http://s1:3000/" })',
    complaint: "http://s1:3000/ in /nodes/s2.yaml leads to: s1",
  },
  {
    file: TEMPLATE,
    from: "balance roundrobin",
    to: "balance first",
    complaint: "HAProxy runs with first",
  },
];
/** This exercise changes the image of the balancer. */
const BALANCER_EXERCISE = 5;

/** For each repair exercise, what the command reports while the fault is there. */
const REPAIRS: [number: number, complaint: string][] = [
  [7, "of 40 requests, none reaches s2"],
  [8, "app does not run in s2"],
  [9, "app "],
];

let lab: LabCheckout;
const git = (...words: string[]) =>
  execFileSync("git", words, { cwd: lab.folder, encoding: "utf8" });

beforeAll(async () => {
  // A killed test run leaves its database in the network.
  const filters = { network: [`${NAME}-heig`] };
  for (const { Id } of await engine.listContainers({ all: true, filters })) {
    await engine.getContainer(Id).remove({ force: true });
  }
  lab = await LabCheckout.create(NAME);
  git("init", "--quiet");
  git("add", "--all");
  await lab.up();
});
afterAll(async () => {
  // Only Pulumi knows that the database belongs to the site.
  await lab.succeed("destroy", "--yes", "--skip-preview", "--stack", lab.stack);
  await lab.remove();
});

/** Applies the diff of an exercise to the clone. */
function patch(number: number, ...options: string[]): void {
  const input = findExercise(String(number))!.diff;
  execFileSync("git", ["apply", ...options], { cwd: lab.folder, input });
}

/** Runs `exercise` in a terminal and answers its questions. An answer can be a function that does other work first. */
function inTerminal(words: string, ...answers: (string | (() => Promise<string>))[]) {
  const command = `tools/pulumi/bin/scaling-lab exercise ${words} --stack ${lab.stack}`;
  const child = spawn("script", ["-qec", command, "/dev/null"], { cwd: lab.folder });
  let output = "";
  // eslint-disable-next-line no-control-regex
  const read = () => output.replace(/\x1b\[[\d;?]*[A-Za-z]|\r/g, "");
  // Escape codes for the cursor can arrive after a question, and must not trigger a second answer.
  let seen = 0;
  child.stdout.on("data", (text: Buffer) => {
    output += text.toString();
    if (!/[?\]] $/.test(read()) || read().length === seen) return;
    seen = read().length;
    const answer = answers.shift() ?? "none";
    const typed = typeof answer === "string" ? Promise.resolve(answer) : answer();
    void typed.then((text) => child.stdin.write(`${text}\n`));
  });
  return new Promise<string>((resolve) => child.on("close", () => resolve(read())));
}

const complaintsOf = (output: string) => output.match(/(?<=Not yet: ).+(?=\.$)/gm) ?? [];

/** Runs the check of each exercise that asks for a change of the lab. */
async function checkChanges(): Promise<Outcome[]> {
  const outcomes = [];
  for (const number of MISTAKES.keys()) outcomes.push(await lab.run("exercise", String(number)));
  return outcomes;
}

/** Whether the files have the solution of exercise 0. */
let hasDatabase = false;

async function ensureDatabase(): Promise<void> {
  if (hasDatabase) return;
  patch(0);
  hasDatabase = true;
  await lab.up();
}

const readProgress = () =>
  JSON.parse(readFileSync(join(lab.folder, ".pulumi-state/exercises.json"), "utf8")) as object;

test("an untouched clone solves no exercise, and each says what to change", async () => {
  for (const [number, { code, output }] of (await checkChanges()).entries()) {
    expect({ code, output }).toMatchObject({ code: 1 });
    expect(output).toContain(findExercise(String(number))!.task);
  }
});

scenario("a student predicts, makes mistakes and solves the exercises", (test) => {
  test.step("a prediction accepts only container names, and can be repeated", async () => {
    const output = await inTerminal("3", "npx scaling-lab exercise 4", "", "s1", "none");
    expect(output.match(/Answer with names of containers \(ha, s1, s2\)/g)).toHaveLength(3);
    expect(await inTerminal("3")).not.toContain("Which containers");
    await inTerminal("3 --predict", "s2, s1, ha", "none");
    expect(readProgress()).toMatchObject({ 3: { predicted: ["ha s1 s2", "none"] } });
  });

  test.step("a question that waits in one terminal does not undo the progress of another", async () => {
    const meanwhile = () => inTerminal("0", "none").then(() => "s1");
    await inTerminal("1", meanwhile);
    expect(readProgress()).toMatchObject({ 0: { predicted: ["none"] }, 1: { predicted: ["s1"] } });
  });

  /** The original text of each file with a mistake; undefined for a new file. */
  const untouched = new Map<string, string | undefined>();

  /** Removes the mistake of an exercise. */
  function restore(number: number): void {
    const path = join(lab.folder, MISTAKES[number].file);
    const text = untouched.get(path);
    if (text === undefined) rmSync(path);
    else writeFileSync(path, text);
  }

  test.step("the check explains each typical mistake", async () => {
    for (const { file, from, to } of MISTAKES) {
      const path = join(lab.folder, file);
      const text = existsSync(path) ? readFileSync(path, "utf8") : undefined;
      if (!untouched.has(path)) untouched.set(path, text);
      expect(text ?? "").toContain(from);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(
        path,
        (text ?? "").replace(from, () => to),
      );
    }
    const undo = lab.edit("index.ts", /^/, 'import * as docker from "@pulumi/docker";\n');
    await lab.up();
    undo();
    const outcomes = await checkChanges();
    const expected = MISTAKES.map(
      (mistake) => expect.stringContaining(mistake.complaint) as string,
    );
    expect(outcomes.flatMap(({ output }) => complaintsOf(output))).toEqual(expected);
  });

  test.step("the solutions are accepted, lose no request, and are compared with the prediction", async () => {
    // The last check before the solution decides which update counts.
    await inTerminal("3");
    const numbers = [...MISTAKES.keys()].filter((number) => number !== BALANCER_EXERCISE);
    numbers.forEach(restore);
    for (const number of numbers) patch(number);
    hasDatabase = true;
    const { lost } = await underLoad(lab, async () => void (await lab.up()), LIGHT_LOAD);
    expect(lost).toEqual([]);
    const output = await inTerminal("3");
    expect(output).toContain("You predicted: ha s1 s2. It was: s1 s2.");
    expect(output).toContain("You predicted: none. It was: s1 s2");
    expect(output).toContain(findExercise("3")!.diff);
  });

  test.step("a prediction is not judged if several updates have run since", async () => {
    expect(await inTerminal("0")).toContain("You predicted: none. Several updates have run");
  });

  test.step("a new image of the balancer interrupts the lab only briefly", async () => {
    await inTerminal("5", "ha");
    restore(BALANCER_EXERCISE);
    patch(BALANCER_EXERCISE);
    await expectNoLossUnlessBalancerReplaced(lab, () => lab.up());
    expect(await inTerminal("5")).toContain("You predicted: ha. Right.");
    for (const outcome of await checkChanges()) expect(outcome).toMatchObject({ code: 0 });
  });
});

test("after all containers have stopped, the advice also restores the database", async () => {
  await ensureDatabase();
  const filters = { network: [`${NAME}-heig`] };
  const containers = await engine.listContainers({ filters });
  await Promise.all(containers.map(({ Id }) => engine.getContainer(Id).stop()));
  const advice = `npx scaling-lab start --stack ${lab.stack}`;
  expect((await lab.run("exercise", "0")).output).toContain(advice);
  await lab.up();
  expect((await lab.run("exercise", "0")).output).toContain(advice);
  expect(await lab.run("start")).toMatchObject({ code: 0 });
  expect(await lab.run("exercise", "0")).toMatchObject({ code: 0 });
});

test.each(REPAIRS)(
  "exercise %i names its symptom, and neither git diff, an update nor a restart solves it",
  async (number, complaint) => {
    git("add", "--all");
    expect(await inTerminal(String(number), "y")).toContain("The symptom: ");
    expect(git("diff", "--", "images", "lib")).toBe("");
    await lab.up();
    for (const name of ["s1", "s2"]) await lab.container(name).restart();
    const { code, output } = await lab.run("exercise", String(number));
    expect({ code, output }).toMatchObject({ code: 1 });
    expect(complaintsOf(output)).toEqual([expect.stringContaining(complaint)]);
    patch(number, "--reverse");
    await lab.up();
    expect(await lab.run("exercise", String(number))).toMatchObject({ code: 0 });
  },
);

test("clean also removes the database and its image", async () => {
  await ensureDatabase();
  const { code, output } = await lab.run("clean", "--yes");
  expect({ code, output }).toMatchObject({ code: 0 });
  expect(output).toContain(`Removed image ${NAME}-lab-database`);
});

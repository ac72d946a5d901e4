/**
 * The exercises of docs/lab.md: an untouched clone, a typical mistake in each, and the solution that the course shows.
 * Then the repairs, each with an update and a restart, which do not help.
 */
import { execFile, execFileSync, spawn } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { readExercise } from "../../../workshop/exercises/progress";
import { engine, LabCheckout } from "../../support/checkout";
import { underLoad } from "../../support/load";
import { expectShortInterruption } from "../../support/release";

const NAME = "e2e-exercises";
const IMAGE = `${NAME}-database`;

interface Mistake {
  file: string;
  /** What the mistake replaces; a new file has nothing. */
  from: string;
  to: string;
  /** What the command says about the mistake. */
  complaint: string;
}

const TEMPLATE = "lib/haproxy/haproxy.cfg.hbs";

/** By exercise. */
const MISTAKES: Mistake[] = [
  {
    file: "index.ts",
    from: "    const balancer = ",
    to: `    new docker.Container("database", { image: "${IMAGE}" });\n    const balancer = `,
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
    complaint: "at http://s1:3000/ of /nodes/s2.yaml answers: s1",
  },
  {
    file: TEMPLATE,
    from: "balance roundrobin",
    to: "balance first",
    complaint: "HAProxy runs with first",
  },
];
/** This exercise changes the image of the balancer. */
const OF_BALANCER = 5;

/** What the command says about a site with the fault of a repair. */
const REPAIRS: [number: number, complaint: string][] = [
  [7, "of 40 requests, none reaches s2"],
  [8, "app does not run in s2"],
  [9, "app "],
];

let lab: LabCheckout;
beforeAll(async () => {
  // A run that was killed has left its database in the network.
  const filters = { network: [`${NAME}-heig`] };
  for (const { Id } of await engine.listContainers({ all: true, filters })) {
    await engine.getContainer(Id).remove({ force: true });
  }
  lab = await LabCheckout.create(NAME);
  const build = ["build", "--tag", IMAGE, join(lab.folder, "workshop/database")];
  await promisify(execFile)("docker", build, { env: { ...process.env, DOCKER_BUILDKIT: "1" } });
  await lab.up();
});
afterAll(async () => {
  // Only Pulumi knows that the database belongs to the site.
  await lab.succeed("destroy", "--yes", "--skip-preview", "--stack", lab.stack);
  await lab.remove();
});

/** Changes the files of the clone by the diff of an exercise. */
function patch(number: number, ...options: string[]): void {
  const input = readExercise(number).diff.replace('image: "database"', `image: "${IMAGE}"`);
  execFileSync("git", ["apply", ...options], { cwd: lab.folder, input });
}

/** Runs `exercise N` in a terminal, and answers its questions. */
function inTerminal(number: number, ...answers: string[]): Promise<string> {
  const command = `tools/pulumi/bin/scaling-lab exercise ${number} --stack ${lab.stack}`;
  const child = spawn("script", ["-qec", command, "/dev/null"], { cwd: lab.folder });
  let output = "";
  // eslint-disable-next-line no-control-regex
  const read = () => output.replace(/\x1b\[[\d;?]*[A-Za-z]|\r/g, "");
  // The codes that move the cursor can follow a question later.
  let seen = 0;
  child.stdout.on("data", (text: Buffer) => {
    output += text.toString();
    if (!/[?\]] $/.test(read()) || read().length === seen) return;
    seen = read().length;
    child.stdin.write(`${answers.shift() ?? ""}\n`);
  });
  return new Promise((resolve) => child.on("close", () => resolve(read())));
}

const complaintsOf = (output: string) => output.match(/(?<=Not yet: ).+(?=\.$)/gm);

test("an untouched clone solves no exercise, and a terminal asks for a prediction", async () => {
  const { code, output } = await lab.run("exercise");
  expect({ code, output }).toMatchObject({ code: 1 });
  expect(complaintsOf(output)).toHaveLength(MISTAKES.length);
  expect(output).toMatch(/\n0 of 10 solved, next: 0\. A database\n$/);
  expect(await inTerminal(3, "s2, s1, ha", "none")).toContain("Now change the program");
});

/** The files with mistakes, and their text before; a new file had none. */
const untouched = new Map<string, string | undefined>();

/** Removes the mistake of an exercise. */
function restore(number: number): void {
  const path = join(lab.folder, MISTAKES[number].file);
  const text = untouched.get(path);
  if (text === undefined) rmSync(path);
  else writeFileSync(path, text);
}

test("each typical mistake is named", async () => {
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
  const { output } = await lab.run("exercise");
  const expected = MISTAKES.map((it) => expect.stringContaining(it.complaint) as string);
  expect(complaintsOf(output)).toEqual(expected);
});

test("the solutions are accepted, and lose no request", async () => {
  const numbers = [...MISTAKES.keys()].filter((it) => it !== OF_BALANCER);
  numbers.forEach(restore);
  for (const number of numbers) patch(number);
  expect((await underLoad(lab, async () => void (await lab.up()))).lost).toEqual([]);
  const output = await inTerminal(3);
  // The mistakes have replaced the balancer too.
  expect(output).toContain("You predicted: ha s1 s2. Right.");
  expect(output).toContain("You predicted: none. It was: s1 s2");
  expect(output).toContain(readExercise(3).diff);
});

test("a new image of the balancer interrupts the lab only shortly", async () => {
  restore(OF_BALANCER);
  patch(OF_BALANCER);
  await expectShortInterruption(lab, () => lab.up());
  const { code, output } = await lab.run("exercise");
  expect({ code, output }).toMatchObject({ code: 0 });
  expect(output.match(/Solved: .+\.$/gm)).toHaveLength(MISTAKES.length);
});

test.each(REPAIRS)(
  "an update and a restart do not repair exercise %i",
  async (number, complaint) => {
    expect(await inTerminal(number, "y")).toContain("Done. Find the fault");
    await lab.up();
    for (const name of ["s1", "s2"]) await lab.container(name).restart();
    const { code, output } = await lab.run("exercise", String(number));
    expect({ code, output }).toMatchObject({ code: 1 });
    expect(complaintsOf(output)).toEqual([expect.stringContaining(complaint)]);
    patch(number, "--reverse");
  },
);

test("without the faults, all exercises are solved", async () => {
  await lab.up();
  const { code, output } = await lab.run("exercise");
  expect({ code, output }).toMatchObject({ code: 0 });
  expect(output).toMatch(/\n10 of 10 solved\n$/);
});

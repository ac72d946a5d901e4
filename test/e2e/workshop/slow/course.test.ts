/** A student's typical mistakes, another solution, and the report. courseCommands.test.ts follows the course's own solution. */
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { findFreePortRange } from "../../../../lib/checks/freePorts";
import { openBrowser } from "../../../../workshop/browser";
import type { Measurement } from "../../../../workshop/cluster/measurement";
import { STEPS } from "../../../../workshop/cluster/steps";
import { scenario } from "../../../support/jest/scenario";
import { LabCheckout, type Outcome } from "../../../support/lab/checkout";
import { commandsIn } from "../../../support/manual/commandsIn";
import { solveStep } from "../../../support/manual/course";
import { eventually, get } from "../../../support/lab/observe";

const NAME = "e2e-course";
const FOLDER = "workshop/start";

/** A mistake that is added to the stored solution, and the message that the check must print for it. */
interface Mistake {
  file: string;
  from: string | RegExp;
  to: string;
  complaint: RegExp;
}

const MISTAKES: Record<string, Mistake> = {
  third: {
    file: "ha/haproxy.cfg",
    from: "  server s3 <s3> check\n",
    to: "",
    complaint: /HAProxy sends no request to s3/,
  },
  supervisor: {
    file: "node/services/app/run",
    from: /exec (.*)/,
    to: "$1 &",
    complaint: /the process `node` runs in s1, but in the background/,
  },
  agent: {
    file: "node/services/serf/run",
    from: " -tag role=backend",
    to: "",
    complaint: /the tag role of s1 is missing; expected: backend/,
  },
  rejoin: {
    file: "node/services/join/run",
    from: /while.*/,
    to: "until serf join ha; do sleep 1; done; exec s6-svc -d .",
    complaint: /after a restart of ha, ha does not know s1, s2, s3/,
  },
  handlers: {
    file: "ha/handler.sh",
    from: /.*backend.*\n/,
    to: "",
    complaint: /has a line for ha, which is not a node/,
  },
  template: {
    file: "ha/haproxy.cfg.hbs",
    from: ":3000",
    to: "",
    complaint: /has the servers [\d.]+; expected: [\d.]+:3000 \(s1\)/,
  },
  files: {
    file: "ha/handler.sh",
    from: " | member-failed",
    to: "",
    complaint: /after docker kill s2, .* has the servers \S+, \S+; expected: \S+ \(s1\)/,
  },
  reload: {
    file: "ha/handler.sh",
    from: "s6-svc -2",
    to: "s6-svc -r",
    complaint: /it has lost an open request/,
  },
};

/** Further mistakes, whose symptom does not show their cause. The check has to name or quote it. */
const HIDDEN_CAUSES: Record<string, Mistake[] | undefined> = {
  supervisor: [
    {
      file: "node/services/app/run",
      from: "#!/bin/sh\n",
      to: "",
      complaint: /Starting s1\n[^]*the process `node` does not run in s1.*:\n[^]*Exec format error/,
    },
    {
      file: "node/services/app/run",
      from: "#!/bin/sh\n",
      to: "#!/bin/sh\r\n",
      complaint: /two minutes\.\n.*Windows line endings.*\n +perl .*node\/services\/app\/run/,
    },
  ],
  handlers: [
    {
      file: "ha/services/serf/run",
      from: "/lab/handler.sh",
      to: "/handler.sh",
      complaint: /\/handler\.sh: not found\n +\[ERR\] .* exit status 127/,
    },
  ],
  template: [
    {
      file: "ha/haproxy.cfg.hbs",
      from: "{{address}}",
      to: "{{adress}}",
      complaint: /render: "adress" not defined.*\n +\[ERR\] .* exit status 1\n/,
    },
  ],
};

/** The two failures that the original lab demonstrates: what the previous step's solution gets wrong in these steps. */
const FAILURES: Record<string, RegExp> = {
  rejoin: /after the nodes started first, ha does not know s1, s2, s3/,
  files: /after docker start s2, \S+ has the servers [\d.:]+; expected: \S+ \(s1\), \S+ \(s2\)/,
};

let lab: LabCheckout;
let port: number;
/** The variables of a second student on the same machine. */
let neighbour: Record<string, string>;
let firstReport: Outcome;

async function compose(command: string, variables = {}): Promise<string> {
  const options = { cwd: join(lab.folder, FOLDER), env: { ...process.env, ...variables } };
  return (await promisify(execFile)("docker", ["compose", ...command.split(" ")], options)).stdout;
}

const read = (path: string) => readFileSync(join(lab.folder, path), "utf8");

beforeAll(async () => {
  lab = await LabCheckout.create(NAME);
  await lab.up();
  await lab.succeed("stack", "select", lab.stack);
  port = await findFreePortRange(NAME, 2);
  neighbour = { PREFIX: `${NAME}-neighbour-`, HTTP_PORT: String(port + 1) };
  lab.edit(`${FOLDER}/.env`, "PREFIX=\nHTTP_PORT=8080", `PREFIX=${NAME}-\nHTTP_PORT=${port}`);
  firstReport = await lab.shell("tools/pulumi/bin/scaling-lab report");
});
afterAll(async () => {
  for (const variables of [neighbour, {}]) await compose("down --rmi local", variables);
  await lab.remove();
});

/** The tags of the nodes that respond to six requests, and the status of each error. */
async function listResponders(to = port): Promise<string[]> {
  const responders = new Set<string>();
  for (let i = 0; i < 6; i++) {
    const { status, body } = await get(to);
    responders.add(status === 200 ? (JSON.parse(body) as { tag: string }).tag : String(status));
  }
  return [...responders].sort();
}

function expectOutcome({ code, output }: Outcome, expectedCode: number, says: RegExp): void {
  expect({ code, output }).toEqual({
    code: expectedCode,
    output: expect.stringMatching(says) as string,
  });
}

/** Finds the command of docs/lab.md that contains a text, and gives it the names and ports of this test. */
function findCommand(text: string): string {
  const { httpPort, namePrefix } = lab.config;
  return commandsIn("docs/lab.md")
    .find((command) => command.includes(text))!
    .replace("127.0.0.1:8080/", `127.0.0.1:${port}/`)
    .replace("127.0.0.1/", `127.0.0.1:${httpPort}/`)
    .replace(/docker (kill|exec) /, `$&${namePrefix}`);
}

describe("before the first step", () => {
  beforeAll(() => compose("up --detach --wait"));

  test("the starter project sends requests to its nodes in turn", async () => {
    const tags: string[] = [];
    // These requests span several health checks of the container ha.
    for (let i = 0; i < 10; i++) {
      tags.push((JSON.parse((await get(port)).body) as { tag: string }).tag);
      await delay(400);
    }
    expect(tags.join(" ")).toMatch(/^(s1 s2 ?){5}$|^(s2 s1 ?){5}$/);
  });

  test("a killed node causes errors in the starter project, but not in the finished lab", async () => {
    const runWithLoad = (text: string) =>
      lab.shell(`cd ${FOLDER}; ${findCommand("load()")}; ${findCommand(text)}`);
    expectOutcome(await runWithLoad("& docker compose kill"), 0, /^ +\d+ 503$/m);
    expectOutcome(await runWithLoad("& docker kill"), 0, /^ +100 200$/m);
    await lab.up();
  });
});

test("the course's excerpt of the finished haproxy.cfg goes from the frontend to the servers", async () => {
  const says = /^frontend [^]*balance roundrobin[^]*http-check send[^]*server s2 /m;
  expectOutcome(await lab.shell(findCommand("frontend localnodes|")), 0, says);
});

test("a report before the first step has all questions, and says how to get the evidence", () => {
  expectOutcome(firstReport, 0, /report\/index\.html/);
  expect(read("report/index.html")).toContain("npx scaling-lab exercise supervisor");
});

test("a broken Dockerfile and a container that exits are shown with their output", async () => {
  const mistakes = [
    ["Dockerfile", "FROM programs AS ha", "FROM programs AS ha\nRUM true", /up fails:\n[^]*RUM/],
    ["ha/haproxy.cfg", "roundrobin", "fair", /ha has exited with code 1:\n[^]*balance/],
  ] as const;
  const undoThird = lab.edit(`${FOLDER}/compose.yaml`, /$/, "  s9: { <<: *node }\n");
  for (const [file, from, to, says] of mistakes) {
    const undo = lab.edit(`${FOLDER}/${file}`, from, to);
    expectOutcome(await lab.run("exercise", "third").finally(undo), 1, says);
  }
  undoThird();
});

const STEP_IDS = STEPS.map(({ id }) => id);
const solved = new Set<string>();

function solve(id: string): void {
  solveStep(lab.folder, id);
  solved.add(id);
}

/** A step saves its evidence when it first passes. The report needs that of the failures which later steps fix. */
async function saveEvidence(id: string): Promise<void> {
  if (["agent", "template"].includes(id)) expectOutcome(await lab.run("exercise", id), 0, /Solved/);
}

/** Solves those of the steps that no earlier test has solved. */
async function ensureSolved(ids: string[]): Promise<void> {
  for (const id of ids) {
    if (solved.has(id)) continue;
    solve(id);
    await saveEvidence(id);
  }
}

test.each(STEP_IDS)("the check explains a mistake in step %s", async (id) => {
  await ensureSolved(STEP_IDS.slice(0, STEP_IDS.indexOf(id)));
  if (id in FAILURES) expectOutcome(await lab.run("exercise", id), 1, FAILURES[id]);
  solve(id);
  const mistakes = [MISTAKES[id], ...(HIDDEN_CAUSES[id] ?? [])];
  for (const { file, from, to, complaint } of mistakes) {
    const undo = lab.edit(`${FOLDER}/${file}`, from, to);
    expectOutcome(await lab.run("exercise", id).finally(undo), 1, complaint);
  }
  await saveEvidence(id);
});

test("Ctrl-C during the measurement removes its nodes from the finished lab", async () => {
  await ensureSolved(STEP_IDS);
  const command = ["tools/pulumi/bin/scaling-lab", "exercise", "measure"];
  const measuring = promisify(execFile)(process.execPath, command, { cwd: lab.folder });
  await new Promise((resolve) =>
    measuring.child.stdout!.on(
      "data",
      (text: string) => text.includes("Measuring the finished") && resolve(0),
    ),
  );
  await eventually(async () => expect((await lab.leftovers()).join()).toContain("measure2"));
  measuring.child.kill("SIGINT");
  await expect(measuring).rejects.toMatchObject({ stderr: "\nInterrupted.\n" });
  expect((await lab.leftovers()).join()).not.toContain("measure");
});

/** Queries Serf for the members instead of following the events, and signals HAProxy without s6. */
const OTHER_HANDLER = `#!/bin/sh
awk -v event="$SERF_EVENT" '$3 == "backend" { print $1 ": " event }' >>/var/log/serf.log
rm -f /nodes/*
serf members -status=alive -tag role=backend | while read -r name address _; do
  echo "$name \${address%:*}" >"/nodes/$name.txt"
done
find /nodes -type f -exec cat {} + | render /lab/haproxy.cfg.hbs >/etc/haproxy/haproxy.cfg
pkill -USR2 --oldest -x haproxy
`;

/** The deliverables of the original lab: for each task, the minimum number of files of each kind. */
const DELIVERABLES: Record<string, number>[] = [
  { "stats.png": 1 },
  { "stats.png": 1 },
  { "ha.log": 1, "s1.log": 1, "s2.log": 1 },
  { "ha.log": 2, "s1.log": 1, "s2.log": 1, "serf.log": 1 },
  { "haproxy.cfg": 3, "docker-ps.txt": 2, "inspect-ha.json": 2, "inspect-s2.json": 1 },
  { "haproxy.cfg": 3, "nodes.txt": 3, "docker-ps.txt": 2, "inspect-ha.json": 1 },
  { "stats.png": 3, "docker-ps.txt": 3 },
];

scenario("a student measures the cluster, passes all steps and builds the report", (test) => {
  test.step("the measurement shows losses only in the student's cluster, and a fix removes them", async () => {
    await ensureSolved(STEP_IDS);
    const table = /^docker kill B +[1-9]\d* lost, the last after [\d.]+ s +0 lost$/m;
    expectOutcome(await lab.run("exercise", "measure"), 0, table);
    lab.edit(`${FOLDER}/ha/haproxy.cfg.hbs`, "retries 1", "retries 3\n  option redispatch 1");
    expectOutcome(await lab.run("exercise", "measure"), 0, /the finished lab 0\./);
    const [first, second] = JSON.parse(read("logs/measurements.json")) as Measurement[];
    const countLost = ({ cluster }: Measurement) =>
      cluster.reduce((sum, { lost }) => sum + lost, 0);
    expect(first.cluster.map(({ lost }) => lost > 0)).toEqual([false, false, true, true]);
    expect(countLost(second)).toBeLessThan(countLost(first) / 10);
    expect((await lab.leftovers()).join()).not.toContain("measure");
  });

  test.step("another correct solution passes all steps, and a second student's cluster is unaffected", async () => {
    writeFileSync(join(lab.folder, FOLDER, "ha/handler.sh"), OTHER_HANDLER);
    await compose("up --detach --wait", neighbour);
    const containers = await compose("ps --quiet", neighbour);
    const { output } = await lab.run("exercise");
    expect(output.match(/^Exercise \w+(?=:.*\n(?: {4}.*\n)+ {2}Solved)/gm)).toEqual(
      STEPS.map(({ id }) => `Exercise ${id}`),
    );
    expect(output).toMatch(/\n9 of 12 solved\. Next: npx scaling-lab exercise 0\n$/);
    expect(await compose("ps --quiet", neighbour)).toBe(containers);
    expect(await listResponders(port + 1)).toEqual(["s1", "s2", "s3"]);
  });

  test.step("a second report keeps the answers, and has the student's evidence with both failures", async () => {
    lab.edit("report/report.md", "## Conclusion", "I replaced <s3> for $$& minutes.\n\n$&");
    const answers = read("report/report.md");
    expectOutcome(await lab.shell("tools/pulumi/bin/scaling-lab report"), 0, /report\/index\.html/);
    expect(read("report/report.md")).toBe(answers);
    for (const [task, kinds] of DELIVERABLES.entries()) {
      const files = readdirSync(join(lab.folder, `logs/task ${task}`));
      const isMissing = ([kind, minimum]: [string, number]) =>
        files.filter((name) => name.endsWith(`.${kind}`)).length < minimum;
      expect({ task, missing: Object.entries(kinds).filter(isMissing) }).toEqual({
        task,
        missing: [],
      });
    }
    expect(read("logs/task 2/agent-1-the-nodes-started-first.members.txt")).toMatch(/^ha .*\n$/);
    const overwritten = read("logs/task 4/template-3-s2-has-joined.haproxy.cfg");
    expect(overwritten.match(/(?<=^ {2}server )\S+/gm)).toEqual(["s2"]);
    await expectGoodPage(lab.folder, [
      "I replaced <s3> for $& minutes.",
      "Measurement 2",
      "Introduction",
    ]);
  });

  test.step("--out and --task write one task's evidence into another folder", async () => {
    const out = join(lab.folder, "out");
    mkdirSync(out);
    expectOutcome(
      await lab.shell("tools/pulumi/bin/scaling-lab report --out out --task 6"),
      0,
      /out\/report/,
    );
    expect(readdirSync(join(out, "logs"))).toEqual(["task 6"]);
    await expectGoodPage(out, ["an extra node has joined"]);
  });
});

/** Opens the report at the size of a phone screen, and checks its texts, images, links and width. */
async function expectGoodPage(folder: string, texts: string[]): Promise<void> {
  const browser = await openBrowser();
  try {
    const page = await browser.newPage({ viewport: { width: 390, height: 800 } });
    await page.goto(pathToFileURL(join(folder, "report/index.html")).href);
    for (const text of texts) expect(await page.innerText("body")).toContain(text);
    const broken = "[...document.images].filter((image) => image.naturalWidth === 0).length";
    expect(await page.locator("img").count()).toBeGreaterThan(0);
    expect(await page.evaluate(broken)).toBe(0);
    const targets = "[...document.links].flatMap((link) => link.hash.slice(1) || [])";
    const contents = await page.evaluate<string[]>(targets);
    expect(contents.length).toBeGreaterThan(7);
    for (const id of contents) expect(await page.locator(`h2#${id}`).count()).toBe(1);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(390);
  } finally {
    await browser.close();
  }
}

/** How an update waits for the nodes. The tests set the results of the health checks. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readWorker } from "../../../../images/ha/src/haproxyProcess";
import { writeNodes } from "../../../../images/ha/src/nodesFolder";
import { paths } from "../../../../images/ha/src/paths";
import { waitUntilDrained, waitUntilServing } from "../../../../images/ha/src/readiness";
import { checkReturned } from "../../../../images/ha/src/returnedServers";
import { sendCheck } from "../../../../images/ha/src/sendCheck";
import { listServers } from "../../../../images/ha/src/servers";
import { readPushed, writePushed, type Pushed } from "../../../../images/ha/src/pushed";
import { planTopology } from "../../../../lib/plan/planTopology";
import { FakeHaproxy, type FakeServer } from "../../../support/mocks/fakeHaproxy";
import { renderFor } from "../../../support/data/render";
import { LAB } from "../../../support/data/labConfig";
import { useFakeClock } from "../../../support/mocks/fakeClock";

useFakeClock();

jest.mock("../../../../images/ha/src/paths", () => ({
  paths: {
    ...jest.requireActual<{ paths: typeof paths }>("../../../../images/ha/src/paths").paths,
  },
}));
jest.mock("../../../../images/ha/src/sendCheck");

const respondWith = (status: number) =>
  jest
    .mocked(sendCheck)
    .mockReset()
    .mockResolvedValue({ check: "L7STS", checkStatus: String(status) });

const PATH = process.env.PATH;
const text = renderFor({ ...LAB, nodeCount: 2 });
const nodes = listServers(text);
const settings = planTopology({ ...LAB, healthInterval: 30 }).balancer.proxy;
const handMade = { range: "10.20.30.224/27", port: 3000 };
const declared = nodes.map((node) => ({ ...node, hasAgent: true }));
const pushed: Pushed = { template: "", settings, nodes: declared, handMade, drainTimeout: 60 };

let folder: string;
let haproxy: FakeHaproxy;
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "readiness-"));
  haproxy = await FakeHaproxy.start(folder, paths);
  writeFileSync(paths.config, text);
  haproxy.startWorker();
  respondWith(200);
  await writeNodes(paths.nodes, nodes);
});
afterEach(async () => {
  await haproxy.stop();
  rmSync(folder, { recursive: true });
  process.env.PATH = PATH;
});

const set = (name: string, change: Partial<FakeServer>) =>
  Object.assign(haproxy.servers!.get(name)!, change);

const serving = { status: "UP", check: "L7OK" };

const checkServers = async () => checkReturned((await readWorker())!.servers, settings);

/** Waits at most `withinMs`. Returns the progress messages and the result. */
async function wait(withinMs: number, during: (line: string) => void = () => undefined) {
  const progress: [line: string, waitingFor: string[]][] = [];
  const worker = await readWorker();
  const onProgress = (...line: [string, string[]]) => {
    progress.push(line);
    during(line[0]);
  };
  const { signal } = new AbortController();
  const deadline = Date.now() + withinMs;
  const result = await waitUntilServing(pushed, worker, { deadline, onProgress, signal }).then(
    () => "all serve",
    (error: Error) => error.message,
  );
  return { progress, result };
}

test("the wait ends when every node has passed a check; until then, it names the others", async () => {
  expect(await wait(9000)).toEqual({ progress: [], result: "all serve" });
  set("s1", { status: "DOWN", check: "L4CON" });
  set("s2", { status: "DOWN", check: "L7STS" });
  const outcome = await wait(9000, (line) =>
    line.includes("s1") ? set("s1", serving) : set("s2", serving),
  );
  expect(outcome).toEqual({
    progress: [
      [expect.stringMatching(/^waiting for s1 \(.*\), s2 \(.*\)$/), ["s1", "s2"]],
      [expect.stringMatching(/^waiting for s2 \(.*\[L7STS\]\)$/), ["s2"]],
    ],
    result: "all serve",
  });
});

test.each<[string, () => void, RegExp]>([
  [
    "a node that never serves",
    () => set("s2", { status: "DOWN", check: "L4CON" }),
    /^not serving at the deadline: s2 \(.*\[L4CON\]\)$/,
  ],
  [
    "a node that is not in HAProxy",
    () => haproxy.servers!.delete("s2"),
    /^not serving at the deadline: s2 \(not in haproxy\.cfg, .*\)$/,
  ],
])("at the deadline, the error message names %s", async (_, prepare, result) => {
  prepare();
  expect((await wait(300)).result).toMatch(result);
});

test("a node that leaves the cluster during the wait keeps its last check as the cause", async () => {
  set("s2", { status: "DOWN", check: "L4CON" });
  const { result } = await wait(500, () => {
    writeFileSync(paths.config, renderFor({ ...LAB, nodeCount: 1 }));
    set("s2", { status: "MAINT" });
  });
  expect(result).toMatch(/^not serving at the deadline: s2 \(.*\[L4CON\]\)$/);
});

test("an old result of HAProxy does not count, and the new checks are paced", async () => {
  respondWith(500);
  expect((await wait(600)).result).toContain("s1 (GET /health returned 500 [L7STS])");
  const healthChecks = jest.mocked(sendCheck).mock.calls.filter(([, { path }]) => path !== "/");
  expect(healthChecks).toHaveLength(nodes.length);
  respondWith(429);
  expect((await wait(600)).result).toBe("all serve");
});

test("a server that returns from maintenance serves without waiting for HAProxy's next check", async () => {
  set("s2", { status: "DOWN", check: "L7OK" });
  respondWith(500);
  await checkServers();
  expect((await wait(100)).result).toContain("s2 (GET /health returned 500");
  expect(haproxy.servers!.get("s2")!.status).toBe("DOWN");
  respondWith(200);
  await checkServers();
  expect((await wait(9000)).result).toBe("all serve");
  expect(haproxy.servers!.get("s2")!.status).toBe("UP");
});

test.each([
  ["an added server", { status: "DOWN", check: "INI" }],
  ["a server that failed before its maintenance", { status: "MAINT", check: "L7STS" }],
])("%s serves although HAProxy has postponed its check", async (_, before) => {
  set("s2", before);
  await checkServers();
  expect(sendCheck).not.toHaveBeenCalled();
  set("s2", { status: "DOWN", unchangedFor: 2 });
  await checkServers();
  expect((await wait(9000)).result).toBe("all serve");
  expect(haproxy.servers!.get("s2")!.status).toBe("UP");

  // HAProxy's own check, which can be stricter, then has the last word.
  set("s2", { status: "DOWN", check: "L7STS" });
  await checkServers();
  expect((await wait(500)).result).toContain("s2 (GET /health returned 503");
});

test.each([
  [200, "all serve"],
  [500, "not serving at the deadline: s2 (GET /health returned 500 [L7STS])"],
])(
  "a node that HAProxy has not checked by the deadline, and that returns %i",
  async (status, result) => {
    set("s2", { status: "UP 1/2", check: "INI" });
    expect(await wait(300, () => respondWith(status))).toEqual({
      progress: [["waiting for s2 (not checked yet)", ["s2"]]],
      result,
    });
  },
);

test("a returning server that fails a custom check of the content stays down", async () => {
  for (const status of ["MAINT", "DOWN"]) {
    set("s2", { status, check: "L7RSP", unchangedFor: 2 });
    await checkServers();
  }
  expect((await wait(500)).result).toContain("[L7RSP]");
});

test("after a 404, the hint does not assume that the path is wrong", async () => {
  respondWith(404);
  expect((await wait(100)).result).toContain("if the page has moved or needs a login");
});

test("after a timeout, the error message names the settings that help", async () => {
  set("s2", { status: "DOWN", check: "L7TOUT" });
  expect((await wait(100)).result).toMatch(
    /timed out.*set healthTimeout SECONDS.*healthPath.*cuts its open requests/,
  );
});

test("for a node in maintenance, the error message shows the command that enables it", async () => {
  set("s2", { status: "MAINT" });
  expect((await wait(300)).result).toContain("set server nodes/s2 state ready");
});

test("while HAProxy does not run, the wait for open connections ends after drainTimeout", async () => {
  const progress: string[] = [];
  const { signal } = new AbortController();
  const onProgress = (line: string) => progress.push(line);
  // The wait is 5 s longer, because HAProxy needs some time to close the connections.
  await waitUntilDrained({ open: new Map([["s2", 3]]) }, -4.9, { onProgress, signal });
  expect(progress).toEqual([
    "the balancer waits at most -4.9 s (drainTimeout) for open connections: 3 on s2",
  ]);
});

test("the saved declaration is read without changes", async () => {
  const declaration: Pushed = {
    ...pushed,
    template: "",
    statsPasswordHash: `$2b$04$${"x".repeat(53)}`,
  };
  expect(await readPushed()).toBeUndefined();
  await writePushed(declaration);
  expect(await readPushed()).toEqual(declaration);
});

test.each([
  ["works off the backlog of a switch", ["s1"], 1, true],
  ["completes no request after a switch", ["s1"], 0, false],
  ["has passed no check in this update", [], 1, false],
])("a node whose check times out, and that %s", async (_, catchingUp, successes, isAccepted) => {
  const worker = await readWorker();
  set("s1", { status: "DOWN", check: "L7TOUT", successes });
  const options = {
    deadline: Date.now() + 300,
    onProgress: () => undefined,
    signal: new AbortController().signal,
  };
  const [{ status }] = await Promise.allSettled([
    waitUntilServing(pushed, worker, options, new Set(catchingUp)),
  ]);
  expect(status === "fulfilled").toBe(isAccepted);
});

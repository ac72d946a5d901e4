/** How the servers of removed nodes disappear from HAProxy's workers. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readWorker } from "../../../../images/ha/src/haproxyProcess";
import { paths } from "../../../../images/ha/src/paths";
import { reportDrains } from "../../../../images/ha/src/readiness";
import { decideDrain, Removals } from "../../../../images/ha/src/removals";
import { FakeHaproxy, type FakeServer } from "../../../support/mocks/fakeHaproxy";
import { eventually } from "../../../support/lab/observe";
import { renderFor } from "../../../support/data/render";
import { LAB, planLab, SWARM_LAB } from "../../../support/data/labConfig";

jest.mock("../../../../images/ha/src/paths", () => ({
  paths: {
    ...jest.requireActual<{ paths: typeof paths }>("../../../../images/ha/src/paths").paths,
  },
}));

const PATH = process.env.PATH;
const OLD_WORKER = `#<PID> <type> <reloads> <uptime> <version>
7 worker 0 0d00h00m09s 3.0.11
# old workers
6 worker 1 0d00h01m09s 3.0.11
# programs`;
/** The master's response for a worker that is exiting. The master then closes the connection. */
const EXITING = "Can't connect to the target CLI!";

let folder: string;
let haproxy: FakeHaproxy;
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "removals-"));
  haproxy = await FakeHaproxy.start(folder, paths);
  writeFileSync(paths.config, renderFor({ ...LAB, nodeCount: 2 }));
  haproxy.startWorker();
});
afterEach(async () => {
  await haproxy.stop();
  rmSync(folder, { recursive: true });
  process.env.PATH = PATH;
});

const set = (name: string, change: Partial<FakeServer>) =>
  Object.assign(haproxy.servers!.get(name)!, change);

/** Takes one step for a haproxy.cfg with only s1. Returns the commands that change something. */
async function proceed(removals: Removals, lab = LAB, drainTimeout = 60): Promise<string[]> {
  const worker = (await readWorker())!;
  haproxy.commands.length = 0;
  const { proxy: settings } = planLab(lab).balancer;
  await removals.proceed(worker, new Set(["s1"]), { drainTimeout, settings, stopAfter: 0 });
  return haproxy.commands.filter((command) => !/show /.test(command));
}

test("a removed server is deleted after its last request", async () => {
  const removals = new Removals();
  set("s2", { status: "MAINT", sessions: 1 });
  expect(await proceed(removals)).toEqual([]);
  expect([...removals.open]).toEqual([["s2", 1]]);
  set("s2", { sessions: 0 });
  expect(await proceed(removals)).toEqual(["del server nodes/s2"]);
  expect([removals.open.size, removals.cutRequests.size]).toEqual([0, 0]);
  expect([...haproxy.servers!.keys()]).toEqual(["s1"]);
});

test("after drainTimeout, open connections are closed and counted once", async () => {
  const removals = new Removals();
  set("s2", { status: "MAINT", sessions: 3 });
  expect(await proceed(removals, LAB, 0)).toEqual(["shutdown sessions server nodes/s2"]);
  set("s2", { sessions: 1 });
  await proceed(removals, LAB, 0);
  expect(reportDrains(removals, 0).warnings).toEqual([
    "cut requests that were still open after 0 s: 3 on s2; " +
      "to wait longer: npx pulumi config set drainTimeout SECONDS",
  ]);
});

test.each([
  [1, 2, 59, 0, "wait"],
  [1, 2, 60, 0, "cut"],
  [0, 2, 0, 0, "end streams"],
  [0, 2, 7, 8, "wait"],
  [0, 2, 8, 8, "end streams"],
  [0, 2, 60, 600, "end streams"],
  [0, 2, 59, undefined, "wait"],
])(
  "%i requests and %i streams after %i s, with stopAfter %s: %s",
  (requests, streams, seconds, stopAfter, decision) => {
    expect(decideDrain({ requests, streams }, seconds, { drainTimeout: 60, stopAfter })).toBe(
      decision,
    );
  },
);

test("a request in an old worker keeps the drain open, although the current one has only streams", async () => {
  let sessions = 1;
  haproxy.onCommand = (command) => {
    if (command === "show proc") return OLD_WORKER;
    if (command === "show table rollout-streams")
      return "# table: streams\n0x7f: key=s2 use=2 exp=1 shard=0 conn_cur=2";
    if (command.startsWith("@!6 show stat"))
      return `# pxname,svname,status,addr,scur\nnodes,s2,MAINT,10.20.30.12:8000,${sessions}`;
    return command.startsWith("@!6 show table") ? "# table: streams" : undefined;
  };
  set("s2", { status: "MAINT", sessions: 2 });
  const removals = new Removals();
  await proceed(removals);
  expect([...removals.open]).toEqual([["s2", 3]]);
  sessions = 0;
  // The node first gets a moment to close its streams itself.
  expect(await proceed(removals)).toEqual([]);
  expect([removals.open.size, [...removals.endedStreams]]).toEqual([0, [["s2", 2]]]);
  await eventually(async () =>
    expect(await proceed(removals)).toEqual(["shutdown sessions server nodes/s2"]),
  );
});

test("on a Swarm, a removal ends with the last request, because HAProxy cannot delete the server", async () => {
  const removals = new Removals();
  set("s2", { status: "MAINT", sessions: 1 });
  await proceed(removals, SWARM_LAB);
  expect([...removals.open]).toEqual([["s2", 1]]);
  set("s2", { sessions: 0 });
  expect(await proceed(removals, SWARM_LAB)).toEqual([]);
  expect(removals.open.size).toBe(0);
});

test("an old worker that exits during a removal causes no error", async () => {
  const stat = "# pxname,svname,status,addr,scur\nnodes,s2,UP,10.20.30.12:8000,1";
  haproxy.onCommand = (command) => {
    if (command === "show proc") return OLD_WORKER;
    if (command.startsWith("@!6 show stat")) return stat;
    return command.startsWith("@!6 ") ? { last: EXITING } : undefined;
  };
  set("s2", { status: "MAINT" });
  expect(await proceed(new Removals())).toEqual(["del server nodes/s2"]);
});

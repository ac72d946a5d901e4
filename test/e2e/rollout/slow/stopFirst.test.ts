/** What broken releases and interruptions cost a site with one node and a volume, and what the commands say about them. */
import { eventually } from "../../../support/lab/observe";
import { ROLLBACK, UP } from "../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../support/projects/smallServices";
import { underFewVisitors } from "../../../support/traffic/fewVisitors";

const START = "npx scaling-lab start";
const STATUS = "npx scaling-lab status";
const RESTORED = "Serving now: s1 (previous version).";

const HELD_MS = 30_000;

const volumes = ["data:/data"];
const SERVICES = { web: { ...WEB, volumes }, worker: { ...APP, command: IDLE } };
const BOOT = "sleep 4; if [ -e /data/migrated ]; then echo unknown schema; exit 1; fi";

const CRASH = "[ -d /data ] || exit 0; sleep 4; echo >>/data/log; echo bad setting; exit 1";

let site: SmallServices;
beforeEach(async () => {
  site = new SmallServices("e2e-stop-first");
  await site.prepare(SERVICES, { "app/start.sh": BOOT });
  await site.type(UP);
  site.write({ "app/version": "2" });
});
afterEach(() => site.removeSite());

const underLoad = (command: () => Promise<string>) =>
  underFewVisitors(site.ports.httpPort, command, { path: "/cart" });

const countCrashes = async () =>
  Number(await site.type("docker exec shop-s1 cat /data/log | wc -l"));

test("a good version loses no request", async () => {
  const { lost } = await underLoad(() => site.type(UP));
  expect(lost).toEqual([]);
});

test("a version that exits after 4 s is rejected while requests wait, even if it depends on the worker", async () => {
  site.setServices({ ...SERVICES, web: { ...SERVICES.web, depends_on: ["worker"] } });
  site.write({ "app/start.sh": CRASH });
  const { load, output } = await underLoad(() => site.fail(UP));
  // On a slow machine, Docker needs longer for the four starts than the balancer holds a request.
  expect(load.exchanges.filter(({ lost, took }) => lost && took < HELD_MS)).toEqual([]);
  expect(output).toMatch(/s1 keeps crashing: exitcode 1\n +bad setting/);
  expect(await countCrashes()).toBeLessThanOrEqual(3);
});

test("a version that exits after 11 s is rejected at its second crash", async () => {
  // Without an init process, the server ignores SIGTERM. A third run must not get the whole grace period.
  site.setServices({ ...SERVICES, web: { ...SERVICES.web, init: false } });
  site.write({ "app/start.sh": "sleep 7; echo run >>/data/log; sleep 4; exit 1" });
  const { output } = await underLoad(() => site.fail(UP));
  expect(output).toContain("s1 keeps crashing: exitcode 1");
  expect(output).not.toContain("readyTimeout");
  expect(await site.type("docker exec shop-s1 cat /data/log")).toBe("run\nrun\n");
});

test("a version that returns 500 to everything is rejected while requests wait", async () => {
  // This release measures the start. rollout/typicalSite.test.ts has only the estimate of a first deployment.
  await site.type(UP);
  site.edit("app/server.py", "else 200", "else 500");
  site.write({ "app/start.sh": "echo PAYMENT_KEY is not set" });
  const { lost, output } = await underLoad(() => site.fail(UP));
  expect(lost).toEqual([]);
  expect(output).toMatch(
    /returned 500[^]*set readyTimeout[^]*The log of s1 ends with:\n +PAYMENT_KEY/,
  );
  expect(output).toContain(RESTORED);
});

/** The server returns this status for its first seconds. */
function failWhileLoading(status: number, seconds: number): void {
  site.edit("app/server.py", "import subprocess", "import subprocess, time\nSTART = time.time()");
  site.edit(
    "app/server.py",
    "else 200",
    `else ${status} if time.time() < START + ${seconds} else 200`,
  );
  site.write({ "app/start.sh": "" });
}

test.each([
  ["returns 503", 503, () => undefined],
  ["has readyTimeout", 500, () => site.configure({ readyTimeout: 60 })],
  [
    "has start_period",
    500,
    () => {
      const healthcheck = { test: "true", start_period: "30s" };
      site.setServices({ ...SERVICES, web: { ...SERVICES.web, healthcheck } });
    },
  ],
])("a version that needs 20 s to load gets them if it %s", async (_, status, prepare) => {
  failWhileLoading(status, 20);
  prepare();
  await site.type(UP);
  expect(await site.readPage()).toBe("2");
});

test("a version that returns 500 while it loads gets twice the time of the released one", async () => {
  failWhileLoading(500, 8);
  await site.type(UP);
  site.edit("app/server.py", "START + 8", "START + 13");
  site.write({ "app/version": "3" });
  await site.type(UP);
  expect(await site.readPage()).toBe("3");
});

test.each([
  ["up", UP, /Done: .*\n +But the canary check .* npx scaling-lab rollback\n\n/],
  ["start", START, /But the canary check .* npx scaling-lab rollback\n$/],
])("if a page returns 500, the last line of %s names the rollback", async (_, command, ending) => {
  site.write({ "app/broken": "/cart" });
  const { output } = await underLoad(() => site.type(command));
  expect(output).toMatch(ending);
  site.configure({ serverTimeout: 50_000 });
  expect(await site.type(UP)).not.toContain("canary check");
});

test("if the previous version refuses the migrated data, the error's command ends the outage", async () => {
  await site.type("docker exec shop-s1 sh -c 'echo KeyError: unrelated >/proc/1/fd/1'");
  site.write({ "app/broken": "/cart", "app/start.sh": "touch /data/migrated" });
  site.edit("app/server.py", "(500 if", "(404 if");
  await underLoad(async () => {
    const output = await site.fail(UP);
    expect(output).toMatch(/The site is down[^]*unknown schema[^]*migrated/);
    expect(output).not.toMatch(/No node was replaced|unrelated/);
    expect(await site.fail(STATUS)).toContain("its log says: unknown schema");
    return site.type(`${/after all: (.*)/.exec(output)![1]} --yes`);
  });
  expect(await site.readPage()).toBe("2");
  expect(await site.type(STATUS)).toContain("No problems");
});

test.each([
  [
    "a database that this update has started",
    { ...APP, build: undefined, image: "debian:trixie-slim" },
  ],
  ["a job that nothing waits for", { ...APP, restart: "no" }],
])("a version may crash four times while it waits for %s", async (_, service) => {
  site.setServices({ ...SERVICES, other: { ...service, command: IDLE } });
  site.write({ "app/start.sh": "sleep 4; echo >>/data/log; [ $(wc -l </data/log) -gt 4 ]" });
  await site.type(UP);
  expect(await site.readPage()).toBe("2");
});

test("a version may crash four times while it waits for a service from the same Dockerfile", async () => {
  site.setServices({ ...SERVICES, api: APP, web: { ...SERVICES.web, depends_on: ["api"] } });
  await site.type(UP);
  site.write({ "app/version": "3" });
  site.write({ "app/start.sh": "sleep 4; echo >>/data/log; [ $(wc -l </data/log) -gt 4 ]" });
  site.edit("app/start.sh", /^/, "[ -d /data ] || exit 0; ");
  await site.type(UP);
  expect(await site.readPage()).toBe("3");
});

test("a crashing version is rejected quickly once a service from the same Dockerfile is healthy", async () => {
  const api = { ...APP, healthcheck: { test: "true", interval: "1s" } };
  const web = { ...SERVICES.web, depends_on: { api: { condition: "service_healthy" } } };
  site.setServices({ ...SERVICES, api, web });
  await site.type(UP);
  site.write({ "app/start.sh": CRASH });
  expect(await site.fail(UP)).toContain(RESTORED);
  expect(await countCrashes()).toBeLessThanOrEqual(3);
});

test("a rollback to a version that refuses the data does not advise repeating it", async () => {
  site.write({ "app/start.sh": "touch /data/migrated" });
  await site.type(UP);
  const output = await site.fail(ROLLBACK);
  expect(output).toMatch(/unknown schema[^]*deploy a corrected version/);
  expect(output).not.toContain("repeat the command");
  expect(await site.readPage()).toBe("2");
});

test("after a dropped terminal, status names start, which completes the release", async () => {
  const { Id } = await site.container("s1").inspect();
  await site.interrupt(UP, "SIGHUP", async () => {
    expect((await site.container("s1").inspect()).Id).not.toBe(Id);
  });
  await eventually(async () => expect(await site.readPage()).toBe("1"));
  expect(await site.fail(STATUS)).toMatch(/was interrupted.*\n +npx scaling-lab start/);
  await site.type(START);
  expect(await site.readPage()).toBe("2");
  expect(await site.type(STATUS)).toContain("No problems");
});

test("the empty lock file of a full disk blocks neither repair nor up", async () => {
  const file = ".pulumi-state/.pulumi/locks/organization/shop/dev/a.json.1.tmp";
  await site.type(`touch ${file}`, "npx scaling-lab repair");
  await site.type(`touch -d '11 seconds ago' ${file}`, UP);
  expect(await site.readPage()).toBe("2");
});

test("a node of an unfinished release returns with that release's health check", async () => {
  // Version 2 fails the default check, which stays in haproxy.cfg because its resource is excluded.
  site.write({ "app/broken": "/?health-check" });
  site.configure({ healthPath: "/ready" });
  await site.type(`${UP} --exclude '**::haproxy.cfg'`);
  site.write({ "app/version": "3", "app/start.sh": "exit 1" });
  expect(await site.fail(UP)).toContain(RESTORED);
  expect(await site.readPage()).toBe("2");
});

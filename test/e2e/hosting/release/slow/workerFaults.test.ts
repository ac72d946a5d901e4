/** The rarer cases of wholeRelease.test.ts that need no queue. */
import { ROLLBACK, UP } from "../../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../../support/projects/smallServices";

const site = new SmallServices("e2e-workers");
const WORKER = { ...APP, command: IDLE };

beforeAll(async () => {
  await site.prepare({ web: WEB, worker: WORKER });
  site.configure({ compareSeconds: 0 });
  await site.type(UP);
});
afterAll(() => site.removeSite());

/** @param start what the web service runs before it listens */
const setVersion = (version: string, start = "") =>
  site.write({ "app/version": version, "app/start.sh": start });

const readVersion = (container: string) =>
  site.type(`docker cp shop-${container}:/srv/version - | tar -xO`);

async function expectVersion(version: string, worker = "worker-1"): Promise<void> {
  expect([await site.readPage(), await readVersion(worker)]).toEqual([version, version]);
  expect((await site.container(worker).inspect()).State.Running).toBe(true);
}

async function expectServing(version: string, worker?: string): Promise<void> {
  await expectVersion(version, worker);
  expect(await site.type("npx scaling-lab status")).toContain("No problems");
}

test("after a kill, status names the worker, and its command helps", async () => {
  setVersion("2", IDLE);
  await site.interrupt(UP, "SIGKILL", () => site.container("spare1").inspect());
  const report = await site.fail("npx scaling-lab status");
  const [, command] = /^Half a release: .*worker.* `(.*)` deploys/m.exec(report)!;
  setVersion("1");
  await site.run("rm app/start.sh");
  await site.type("npx scaling-lab repair", `${command} --yes --skip-preview`);
  await expectServing("1");
});

test("Ctrl-C while Compose replaces the worker leaves one worker, with the version that serves", async () => {
  // The old worker ignores its stop signal, as if it were finishing a long task.
  site.setServices({ web: WEB, worker: { ...WORKER, stop_signal: "SIGCONT" } });
  await site.type(UP);
  site.setServices({ web: WEB, worker: WORKER });
  setVersion("3");
  const listWorkers = () => site.type("docker ps -a -f name=shop-worker --format '{{.Names}}'");
  await site.interrupt(UP, "SIGINT", async () => expect(await listWorkers()).toContain("_"));
  await expectServing("1");
  expect(await listWorkers()).toBe(`${site.name}-worker-1\n`);
  await site.type(UP);
  await expectServing("3");
});

test("a renamed worker that needs the old one's container name is announced, and a rejection undoes it", async () => {
  const previous = await site.readPage();
  const named = { ...WORKER, container_name: `${site.name}-tasks` };
  site.setServices({ web: WEB, worker: named });
  await site.type(UP);
  site.setServices({ web: WEB, celery: named });
  setVersion("4", "exit 1");
  expect(await site.fail("npx pulumi up --yes")).toContain("worker stops before celery starts");
  await expectVersion(previous, "tasks");
  setVersion("4");
  await site.type(UP);
  await expectServing("4", "tasks");
});

test("a job that nothing waits for is no worker", async () => {
  site.setServices({ web: WEB, seed: { build: ".", command: "true" } });
  setVersion("5");
  await site.type(UP);
  setVersion("6", "exit 1");
  await site.fail(UP);
  const start = await site.startTimeOf("seed-1");
  expect(await readVersion("seed-1")).toBe("6");
  await site.type(ROLLBACK, ROLLBACK);
  expect(await site.startTimeOf("seed-1")).toBe(start);
});

/** The rarer cases of verdict.test.ts: releases and rollbacks that end halfway, and workers that come and go. */
import { eventually } from "../../../../support/lab/observe";
import { ROLLBACK, UP } from "../../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../../support/projects/smallServices";

const STATUS = "npx scaling-lab status";

let site: SmallServices;
beforeEach(() => {
  site = new SmallServices("e2e-halfway");
});
afterEach(() => site.removeSite());

function release(version: number): Promise<string> {
  site.write({ "app/version": String(version) });
  return site.type(UP);
}

test("half a release is called that, and `rollback` undoes it", async () => {
  await site.prepare({ web: WEB, api: { ...APP, expose: [8000], environment: { IS_API: 1 } } });
  await site.type("npx pulumi config set --path routes.api /api", UP);
  site.write({ "app/version": "2", "app/start.sh": 'test "$IS_API"' });
  for (const command of [UP, STATUS, UP]) {
    const output = await site.fail(command);
    expect(output).toMatch(/Half a release: .* for api, but not for web\.[^]*scaling-lab rollback/);
    expect(output).not.toContain("No node was replaced");
  }
  expect((await site.get("/api")).body).toBe("2");
  await site.type(ROLLBACK);
  expect((await site.get("/api")).body).toBe("1");
  expect(await site.type(STATUS)).toContain("No problems");
});

test.each(["SIGINT", "SIGKILL"] as const)(
  "after %s, a second rollback finishes the first, and a third goes further back",
  async (signal) => {
    await site.prepare({ web: WEB }, { "app/start.sh": "sleep 3" });
    for (const version of [1, 2, 3]) await release(version);
    const { Id } = await site.container("s1").inspect();
    const isReplaced = async () => expect((await site.container("s1").inspect()).Id).not.toBe(Id);
    await site.interrupt(ROLLBACK, signal, isReplaced);
    expect(site.read("infra/Pulumi.dev.yaml")).not.toContain("rollback");
    for (const version of ["2", "1"]) {
      await site.type(ROLLBACK);
      expect(await site.readPage()).toBe(version);
    }
    expect(await site.type(STATUS)).toContain("No problems");
  },
);

test("a worker that the earlier image cannot run keeps its version, and does not fail the rollback", async () => {
  await site.prepare({ web: WEB });
  await release(1);
  site.setServices({
    web: WEB,
    worker: { ...APP, init: false, command: "./work" },
    beat: { ...APP, command: IDLE },
  });
  site.write({ "app/work": `#!/bin/sh\n${IDLE}` });
  await site.run("chmod +x app/work");
  expect(await release(2)).toContain(
    "Done: replaced s1; added the workers beat and worker; reloaded HAProxy.",
  );
  expect(await site.type(ROLLBACK)).toMatch(
    /worker does not start with the earlier image[^]*Not rolled back:\n {2}worker keeps/,
  );
  expect(await site.type("docker exec shop-beat-1 cat version")).toBe("1");
  expect(await site.readPage()).toBe("1");
  expect(await site.type("docker exec shop-worker-1 cat version")).toBe("2");
  await site.type("npx pulumi preview --expect-no-changes", STATUS);
  expect(await site.fail(ROLLBACK)).toContain("is already rolled back");
  expect(await site.readPage()).toBe("1");
});

test("a renamed worker never runs twice, returns after a rejection, and follows a rollback", async () => {
  const command = `sh -c 'flock --nonblock /tmp/lock ${IDLE} || touch /tmp/twice'`;
  const worker = { ...APP, command, volumes: ["./out:/tmp", "/spool"] };
  await site.prepare({ web: WEB, beat: worker }, { "out/lock": "" });
  await release(1);
  await site.type("docker exec shop-beat-1 cp version /spool");
  site.setServices({ web: WEB, scheduler: worker });
  site.write({ "app/version": "2", "app/start.sh": "false" });
  expect(await site.fail("npx pulumi up --yes")).toContain("beat stops before scheduler starts");
  expect(await site.type("docker exec shop-beat-1 cat version /spool/version")).toBe("11");

  site.write({ "app/start.sh": "true" });
  expect(await release(2)).toContain("added the worker scheduler; removed the service beat.");
  await site.type(ROLLBACK);
  expect(await site.type("docker exec shop-scheduler-1 cat version")).toBe("1");
  expect(await site.run("ls out")).toBe("lock\n");
});

test("an unhealthy worker and one that exits for good fail `up`, but the autoscaler only warns", async () => {
  const healthcheck = { test: "grep 1 version", interval: "1s", retries: 1 };
  const services = {
    web: WEB,
    worker: { ...APP, command: IDLE, healthcheck },
    plain: { ...APP, command: `sh -c 'grep 1 version && ${IDLE}'`, restart: "no" },
  };
  await site.prepare({ ...services, removed: { ...APP, command: IDLE } });
  await site.type("npx pulumi config set nodeCapacity 5", UP);
  site.setServices(services);
  site.write({ "app/version": "2" });
  const output = await site.fail(`${UP} --parallel 1`);
  expect(output).toContain("the service worker is unhealthy");
  expect(output).toContain("the service plain has exited with code 1");

  const autoscale = "npx scaling-lab autoscale --min 2 --max 2";
  const scaled = await site.interrupt(autoscale, "SIGINT", () => site.container("s2").inspect());
  expect(scaled).toContain("warning: the service worker is unhealthy");
  await site.type(ROLLBACK);
  await eventually(async () => expect(await site.type(STATUS)).toContain("No problems. 2 of 2"));
});

test("a job that was still running at one release fails no later one, and no rollback runs it", async () => {
  const command = "sh -c 'grep 1 version && until test -e done; do sleep 1; done'";
  await site.prepare({ web: WEB, seed: { ...APP, command, restart: "no" } });
  await release(1);
  await site.type("docker exec --detach shop-seed-1 touch done", "docker wait shop-seed-1");
  expect(await release(2)).toContain("But see the warning about seed.");
  await site.type(UP);
  const start = await site.startTimeOf("seed-1");
  expect(await site.type(ROLLBACK)).not.toMatch(/Rolled back:[^]*seed from/);
  expect(await site.startTimeOf("seed-1")).toBe(start);
});

const awaitHealth = (name: string, status: string) =>
  eventually(async () =>
    expect((await site.container(name).inspect()).State.Health?.Status).toBe(status),
  );

test("a check that has never passed fails no update, and one that passed only after the last update fails each attempt", async () => {
  const check = { interval: "1s", retries: 1 };
  const late = { ...APP, command: IDLE, healthcheck: { ...check, test: "ls ready" } };
  const services = {
    web: { ...WEB, volumes: ["data:/data"] },
    never: { ...APP, command: IDLE, healthcheck: { ...check, test: "false" } },
    late: { ...late, healthcheck: { ...late.healthcheck, start_period: "1h" } },
  };
  await site.prepare(services);
  expect(await release(1)).toContain("But see the warning about never.");
  site.write({ "app/start.sh": "false" });
  await site.fail(UP);
  site.write({ "app/start.sh": "sleep 2" });
  expect(await release(2)).toContain("But see the warning about never.");
  await site.type("npx pulumi config set nodeCount 2", UP);

  await site.type("docker exec shop-late-1 touch ready");
  await awaitHealth("late-1", "healthy");
  site.setServices({ ...services, late });
  for (const version of ["3", "3", "4"]) {
    site.write({ "app/version": version });
    expect(await site.fail(UP)).toMatch(/the service late is unhealthy\n.*\n +ls: cannot access/);
  }
});

test("a rollback waits for no worker's health, and tells a completed job from a stopped worker", async () => {
  const healthcheck = { test: "test ! -e /data/outage", interval: "1s", retries: 1 };
  const untilDone = {
    ...APP,
    command: `sh -c 'trap "exit 0" TERM; until test -e done; do sleep 1; done'`,
    restart: "no",
  };
  await site.prepare({
    web: WEB,
    worker: { ...APP, command: IDLE, healthcheck, volumes: ["data:/data"] },
    beat: { ...APP, command: IDLE, depends_on: { worker: { condition: "service_healthy" } } },
    seed: untilDone,
    mailer: untilDone,
  });
  for (const version of [1, 2]) {
    await release(version);
    await site.type("docker exec --detach shop-seed-1 touch done", "docker wait shop-seed-1");
  }
  await site.type("docker exec shop-worker-1 touch /data/outage", "docker stop shop-mailer-1");
  for (const command of [ROLLBACK, UP]) {
    await site.type(command);
    expect(await site.type("docker exec shop-beat-1 cat version")).toBe("1");
    const report = await site.fail(STATUS);
    expect(report).toContain("mailer is unhealthy");
    expect(report).not.toContain("seed is unhealthy");
  }
});

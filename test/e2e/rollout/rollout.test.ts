/** The guarantees of docs/updates.md. test/e2e/rollout/slow/rolloutFaults.test.ts has the other paths of recovery. */
import { setTimeout as delay } from "node:timers/promises";
import { engine, LabCheckout } from "../../support/lab/checkout";
import { listLostOutside, underLoad } from "../../support/traffic/load";
import { runningServers, eventually, get } from "../../support/lab/observe";
import { RolloutSite, SWITCH, type Fault } from "../../support/lab/rolloutSite";
import {
  keepStream,
  openPage,
  sendLong,
  whileVisiting,
  type LongRequest,
} from "../../support/traffic/visitors";

let site: RolloutSite;
beforeAll(async () => {
  site = await RolloutSite.create(await LabCheckout.create("e2e-rollout"));
});
afterAll(() => site.remove());

const DRAINING = /group1 .*the balancer waits/;
const COMPARING = /canary check: comparing/;

const expectBoth = async (version: string) =>
  expect(await site.readVersions()).toEqual({ s1: version, s2: version });

test("if the nodes fail while the original container stops, it gets its port back; then the migration succeeds", async () => {
  await site.startOriginal();
  const killNodes = () => Promise.all(["s1", "s2"].map((name) => site.lab.container(name).kill()));
  const { code, output } = await site.update({ ...SWITCH, act: killNodes });
  expect(output).toContain(`Serving now: ${site.project}-web-1 (started by Docker Compose).`);
  expect(code).toBe(1);
  await eventually(async () =>
    expect(await get(site.port)).toEqual({ status: 200, body: site.version }),
  );
  const original = engine.getContainer(`${site.project}-web-1`);
  expect((await original.inspect()).HostConfig.RestartPolicy).toMatchObject({ Name: "always" });

  const migration = await site.update();
  expect(migration).toEqual({ ...migration, code: 0 });
  expect((await original.inspect()).State.Running).toBe(false);
  await expectBoth(site.version);
});

describe("after the migration", () => {
  beforeAll(async () => {
    // The test of the migration leaves a running site, which saves a deployment.
    if ("s1" in (await site.readVersions())) return;
    await site.startOriginal();
    await site.lab.up();
  });

  test("long requests, uploads and downloads survive an update, and streams do not delay it", async () => {
    const streaming = new AbortController();
    const streams = Promise.all([
      keepStream(site.port, "events", streaming.signal),
      keepStream(site.port, "websocket", streaming.signal),
    ]);
    const kinds: LongRequest[] = ["slow POST", "upload", "download", "streamed POST"];
    // A drain that waited for a stream would outlast the test.
    await site.lab.configure("drainTimeout", 3600);
    site.change();
    const { code, load, output, visits } = await whileVisiting(
      (turn) => sendLong(site.port, kinds[turn % kinds.length], 12),
      300,
      () => site.updateUnderLoad(),
    ).finally(() => streaming.abort());
    expect({ code, output }).toEqual({
      code: 0,
      output: expect.not.stringContaining("cut requests") as string,
    });
    expect([...load.lost, ...visits.filter(Boolean)]).toEqual([]);
    expect(output).toMatch(/ended WebSockets and event streams: \d on s\d.*stopAfter/);
    for (const connections of await streams) expect(connections).toBeGreaterThan(1);
    await expectBoth(site.version);
  });

  test("stopAfter lets an event stream finish", async () => {
    await site.lab.configure("drainTimeout", 3600);
    await site.lab.configure("stopAfter", 3600);
    site.change();
    const { code, lostHeld, output } = await site.update({
      after: DRAINING,
      hold: "streams",
      act: () => delay(5000),
    });
    expect({ code, lostHeld, output }).toEqual({ code: 0, lostHeld: [], output });
    await site.lab.configure("stopAfter", 0);
  });

  test("if drainTimeout cuts requests, the update says how many", async () => {
    await site.lab.configure("drainTimeout", 1);
    const requests = [1, 2, 3].map(() => sendLong(site.port, "slow POST", 300));
    site.change();
    const { code, output } = await site.update();
    const [, list] =
      /warning: cut requests that were still open after 1 s: (.*); .*drainTimeout/.exec(output) ??
      [];
    const cut = list?.split(", ").reduce((sum, entry) => sum + parseInt(entry), 0);
    expect({ code, output, cut }).toMatchObject({ code: 0, cut: 3 });
    expect((await Promise.all(requests)).filter(Boolean)).toHaveLength(3);
    await site.lab.configure("drainTimeout", 60);
  });

  test("if the spare nodes die while the old nodes drain, the old nodes serve again", async () => {
    const previous = site.version;
    const killSpares = async () => {
      await Promise.all(["spare1", "spare2"].map((name) => site.lab.container(name).kill()));
      await eventually(async () => expect((await runningServers(site.lab)).s1).toBe("UP L7OK"));
    };
    site.change();
    const disturbance = { after: DRAINING, hold: "requests", act: killSpares } as const;
    const { code, load, lostHeld, output } = await site.updateUnderLoad(disturbance);
    expect(output).toContain(
      'stopped in the phase "drain". Serving now: s1, s2 (previous version).',
    );
    expect(code).toBe(1);
    // No node accepts requests until the rollout has noticed the failure and ended the drain.
    expect(listLostOutside(load, site.disturbed)).toEqual([]);
    expect(lostHeld).toEqual([]);
    await expectBoth(previous);
  });

  test("if Pulumi is killed while the old nodes drain, no request is lost, and start completes the rollout", async () => {
    site.change();
    const killPulumi = (pid: number) => process.kill(-pid, "SIGKILL");
    const killThenStart = async () => {
      const { lostHeld } = await site.update({
        after: DRAINING,
        hold: "requests",
        act: killPulumi,
      });
      expect(lostHeld).toEqual([]);
      expect(await site.lab.run("start")).toMatchObject({ code: 0 });
    };
    const expectedStatuses = { GET: 200, POST: 200 };
    const { lost } = await underLoad(site.lab, killThenStart, { expectedStatuses, rate: 10 });
    expect(lost).toEqual([]);
    await expectBoth(site.version);
  });

  describe("the canary check", () => {
    /** Runs `work` while visitors open the checkout page ten times per second. */
    const whileShopping = <T>(work: () => Promise<T>) =>
      whileVisiting(() => openPage(site.port, "/checkout"), 100, work);

    test.each<[Fault, RegExp]>([
      ["missing", /GET \/checkout: \d+ of \d+ requests returned 4xx, and 0 of/],
      [
        "hangs",
        /is too slow\s+GET \/checkout: \d+ of \d+ requests got no response within 5 s, and 0 of/,
      ],
      ["resets", /GET \/checkout: \d+ of \d+ requests lost their connection, and 0 of/],
      ["truncates", /truncated responses: \d+ of \d+ requests lost their connection/],
    ])("fails for the fault %s", async (fault, line) => {
      const before = await site.readVersions();
      site.change(fault);
      const { code, output } = await whileShopping(() => site.update());
      expect(output).toMatch(line);
      expect(output).toContain("Serving now: s1, s2 (previous version).");
      expect(code).toBe(1);
      expect(await site.readVersions()).toEqual(before);
    });

    test("passes a good version despite bots, a page that was already broken, and an outage of the database", async () => {
      const browser = { "user-agent": "with a broken tab" };
      const disturb = (turn: number) =>
        turn % 2
          ? openPage(site.port, `/wp-${turn.toString(36)}.php`)
          : openPage(site.port, "/always-broken", browser);
      site.change();
      const outage = { after: COMPARING, act: () => site.setOutage(true) };
      const { code, output } = await whileVisiting(disturb, 100, () =>
        whileShopping(() => site.update(outage)),
      );
      site.setOutage(false);
      expect({ code, output }).toMatchObject({ code: 0 });
      await expectBoth(site.version);
    });
  });
});

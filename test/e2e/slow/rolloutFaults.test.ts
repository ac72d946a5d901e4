/** Kills something in each phase of a rollout, under load. test/unit/rollout/machine.test.ts has the full table. */
import { once } from "node:events";
import { createServer } from "node:net";
import { LabCheckout } from "../../support/checkout";
import {
  listLostApartFromKill,
  listLostApartFromOutage,
  longestGap,
  type Exchange,
  type LoadResult,
} from "../../support/load";
import { eventually, get, portOf } from "../../support/observe";
import { RolloutSite, type Disturbance } from "../../support/rolloutSite";
import { sendLong, whileVisiting } from "../../support/visitors";

/** The new version starts slowly, so that a test can act before it serves. */
const START_MS = 2000;
/** Longest time without a response after the balancer was killed. The rollout restarts it with its next request. */
const BALANCER_BACK_MS = 8000;

let site: RolloutSite;
beforeAll(async () => {
  site = await RolloutSite.create(await LabCheckout.create("e2e-faults"));
});
afterAll(() => site.remove());

/** A line that the update prints in each phase. */
const LINES = {
  surge: /group1 .*starts spare1/,
  park: /group1 .*(Creating|Created)/,
  "health check": /group1 .*waiting for s/,
  canary: /canary check: comparing/,
  drain: /group1 .*(the balancer waits|keeps serving until)/,
  replace: /ComposeNode s1 creating replacement/,
  verify: /SpareNodes .*waiting for s/,
  "last drain": /SpareNodes .*the balancer waits/,
  publish: /HaproxyConfig .*(updating|creating)/,
  switch: /stopped \S+-web-1/,
};

type Victim = "spare1" | "all spares" | "s1" | "ha" | "the CLI" | "Ctrl-C";

function disturb(phase: keyof typeof LINES, victim: Victim): Disturbance {
  const act = (pid: number) => {
    if (victim === "the CLI") return process.kill(-pid, "SIGKILL");
    if (victim === "Ctrl-C") return process.kill(-pid, "SIGINT");
    const names = victim === "all spares" ? ["spare1", "spare2"] : [victim];
    // In the phases `surge` and `replace`, the container is only about to start.
    return Promise.all(names.map((name) => eventually(() => site.lab.container(name).kill())));
  };
  return { after: LINES[phase], act };
}

/** The lost requests that docs/updates.md does not allow after a container was killed. */
function listUnexcused(load: LoadResult, phase: keyof typeof LINES, victim: Victim): Exchange[] {
  if (victim === "ha" || (victim === "all spares" && phase === "replace")) {
    return listLostApartFromOutage(load, site.disturbedAt, BALANCER_BACK_MS);
  }
  // While the old nodes drain, only the spare nodes accept requests.
  const isNoNodeLeft = victim === "all spares" && phase === "drain";
  return (isNoNodeLeft ? listLostApartFromOutage : listLostApartFromKill)(load, site.disturbedAt);
}

/** The next update completes the rollout, and leaves only the declared nodes. */
async function expectCompletion(nodes: string[], victim: Victim): Promise<void> {
  if (victim === "the CLI")
    expect(await site.lab.run("repair", "--yes")).toMatchObject({ code: 0 });
  const { code, output } = await site.update();
  expect(code === 0 || output).toBe(true);
  expect(await site.readVersions()).toEqual(
    Object.fromEntries(nodes.map((name) => [name, site.version])),
  );
  expect(await get(site.port)).toEqual({ status: 200, body: site.version });
}

const expectServing = () => eventually(async () => expect((await get(site.port)).status).toBe(200));

/** Prints a row of the table of results. */
function report(what: string, code: number, output: string, figures = ""): void {
  const [summary = ""] = /The rollout stopped.*/.exec(output) ?? [];
  process.stdout.write(`${what}: exit code ${code}; ${figures} ${summary}\n`);
}

describe("migration", () => {
  const original = () => site.lab.host.engine.getContainer(`${site.project}-web-1`);
  const expectOriginal = async () => {
    await expectServing();
    expect((await original().inspect()).State.Running).toBe(true);
  };
  beforeAll(() => site.compose("up", "--detach", "--build"));

  test("Pulumi cannot start the balancer", async () => {
    const intruder = createServer();
    const act = () =>
      once(intruder.listen(portOf(site.lab, "statsPort"), "127.0.0.1"), "listening");
    const { code, output } = await site.update({ after: /SpareNodes spare creating/, act });
    intruder.close();
    report("migration, publish, a port is taken", code, output);
    expect(output).toMatch(/address already in use|already allocated/);
    await expectOriginal();
  });

  test.each<Victim>(["the CLI", "Ctrl-C"])(
    "%s after the original container has stopped",
    async (victim) => {
      const { code, output } = await site.update(disturb("switch", victim));
      report(`migration, switch, ${victim}`, code, output);
      expect(code).not.toBe(0);
      await expectOriginal();
      if (victim === "the CLI")
        expect(await site.lab.run("repair", "--yes")).toMatchObject({ code: 0 });
    },
  );

  test("the next update completes the migration", () => expectCompletion(["s1", "s2"], "Ctrl-C"));
});

describe("start-first", () => {
  const PHASES = [
    "surge",
    "health check",
    "canary",
    "drain",
    "replace",
    "verify",
    "last drain",
  ] as const;
  const cases = [
    ...PHASES.flatMap((phase) =>
      (["spare1", "s1", "ha", "the CLI"] as const).map((victim) => [phase, victim] as const),
    ),
    ...(["canary", "drain", "replace"] as const).map((phase) => [phase, "all spares"] as const),
    ...(["canary", "drain", "verify"] as const).map((phase) => [phase, "Ctrl-C"] as const),
    ["publish", "ha"] as const,
  ];
  beforeAll(async () => {
    await site.lab.configure("compareSeconds", 8);
    // With `-t`, no earlier test has deployed the site.
    await site.lab.up();
  });

  test.each(cases)("%s: %s", async (phase, victim) => {
    site.change(undefined, START_MS);
    // These requests keep each drain open.
    const { code, load, output, visits } = await whileVisiting(
      () => sendLong(site.port, "slow POST", 4),
      500,
      () => site.updateUnderLoad(disturb(phase, victim), { rate: 10 }),
    );
    const gap = Math.round(longestGap(load));
    report(
      `start-first, ${phase}, ${victim}`,
      code,
      output,
      `${load.lost.length} of ${load.sent} lost; gap ${gap} ms;`,
    );
    expect((await get(site.port)).status).toBe(200);
    if (victim === "the CLI" || victim === "Ctrl-C") {
      expect([...load.lost, ...visits.filter(Boolean)]).toEqual([]);
    } else {
      expect(listUnexcused(load, phase, victim)).toEqual([]);
      // Docker gets 2 s to restart a node. If the last drain finishes sooner, the next resource reports the node.
      const isComplete = output.includes("removed spare1, spare2");
      if (code !== 0 && isComplete) expect(output).toContain(`error: ${victim} does not run`);
      else if (code !== 0) await site.expectAccurateReport(output);
    }
    if (code !== 0) await expectCompletion(["s1", "s2"], victim);
  });
});

describe("stop-first with one node", () => {
  const cases = [
    ["drain", "ha"],
    ["drain", "the CLI"],
    ["park", "the CLI"],
    ["health check", "s1"],
    ["health check", "ha"],
    ["health check", "Ctrl-C"],
    ["canary", "s1"],
    ["canary", "the CLI"],
  ] as const;
  beforeAll(async () => {
    await site.lab.configure("updateOrder", "stop-first");
    await site.lab.configure("compareSeconds", 20);
    // The visitors below leave no moment without a slow request, so each update waits this long.
    await site.lab.configure("drainTimeout", 8);
    await site.lab.scale(1);
  });

  test.each(cases)("%s: %s", async (phase, victim) => {
    const previous = site.version;
    site.change(undefined, START_MS);
    const { code, output } = await whileVisiting(
      () => sendLong(site.port, "slow POST", 2),
      500,
      () => site.update(disturb(phase, victim)),
    );
    report(`stop-first, ${phase}, ${victim}`, code, output);
    const body = code === 0 ? site.version : previous;
    await eventually(async () => expect(await get(site.port)).toEqual({ status: 200, body }));
    if (code === 0) return;
    if (victim === "s1") await site.expectAccurateReport(output);
    await expectCompletion(["s1"], victim);
  });

  const whileShopping = <T>(work: () => Promise<T>) =>
    whileVisiting(() => get(site.port, "/checkout").catch(() => undefined), 100, work);

  test("an outage of the database is not blamed on the release", async () => {
    site.change();
    const { code, output } = await whileShopping(() =>
      site.update({ after: LINES.canary, act: () => site.setOutage(true) }),
    );
    site.setOutage(false);
    expect(output).toMatch(/warning: .* of \d+ requests to the new version failed.* a database/);
    expect(code).toBe(0);
    expect(await site.readVersions()).toEqual({ s1: site.version });
  });

  test("a version that returns 404 for every page is rolled back", async () => {
    site.change("missing");
    const { code, output } = await whileShopping(() => site.update());
    expect(output).toMatch(/GET \/checkout: \d+ of \d+ requests returned 4xx, and 0 of \d+ before/);
    expect(code).toBe(1);
    await site.expectAccurateReport(output);
  });
});

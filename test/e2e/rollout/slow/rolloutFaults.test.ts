/**
 * One real fault for each path by which a rollout recovers. The test keeps the phase open until the fault has happened.
 * test/unit/rollout/resources/machine.test.ts has every fault in every phase.
 */
import { once } from "node:events";
import { connect } from "node:http2";
import { createServer } from "node:net";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import {
  listLostApartFromKill,
  listLostApartFromOutage,
  underLoad,
} from "../../../support/traffic/load";
import { eventually, get, identity, portOf } from "../../../support/lab/observe";
import { RolloutSite, SWITCH, type Disturbance } from "../../../support/lab/rolloutSite";
import { sendLong, whileVisiting } from "../../../support/traffic/visitors";

let site: RolloutSite;
beforeAll(async () => {
  site = await RolloutSite.create(await LabCheckout.create("e2e-faults"));
});
afterAll(() => site.remove());

/** For each phase, a line that the update prints in it, and what keeps it open. */
const PHASES = {
  "health check": { after: /group1 .*waiting for s/, hold: "spare1" },
  drain: { after: /group1 .*(the balancer waits|keeps serving until)/, hold: "requests" },
  verify: { after: /SpareNodes .*waiting for s/, hold: "s1" },
  "health check in place": { after: /group1 .*waiting for s/, hold: "s1" },
  switch: SWITCH,
} as const;

type Phase = keyof typeof PHASES;
type Victim = "spare1" | "s1" | "ha" | "the CLI" | "Ctrl-C";

function disturb(phase: Phase, victim: Victim): Disturbance {
  const act = (pid: number) => {
    if (victim === "the CLI") return process.kill(-pid, "SIGKILL");
    if (victim === "Ctrl-C") return process.kill(-pid, "SIGINT");
    return site.lab.container(victim).kill();
  };
  return { ...PHASES[phase], act };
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

test("an application that speaks only HTTP/2 keeps its original container, and the message says why", async () => {
  site.change("http2");
  await site.compose("up", "--detach", "--build");
  const original = engine.getContainer(`${site.project}-web-1`);
  const { StartedAt } = (await original.inspect()).State;
  const { code, output } = await site.update();
  expect(output).toContain("speaks only HTTP/2, as a gRPC server does");
  expect(output).toContain(`Serving now: ${site.project}-web-1 (started by Docker Compose).`);
  expect(code).toBe(1);
  expect((await original.inspect()).State).toMatchObject({ Running: true, StartedAt });
  const session = connect(`http://127.0.0.1:${site.port}`);
  const [headers] = (await once(session.request({ ":path": "/" }), "response")) as [object];
  session.destroy();
  expect(headers).toMatchObject({ ":status": 200 });
});

describe("migration", () => {
  const original = () => site.lab.host.engine.getContainer(`${site.project}-web-1`);
  const expectOriginal = async () => {
    await eventually(async () => expect((await get(site.port, "/stopping")).body).toBe("false"));
    expect((await original().inspect()).State.Running).toBe(true);
  };
  beforeAll(() => site.startOriginal());

  test("Pulumi cannot start the balancer", async () => {
    const intruder = createServer();
    const act = () =>
      once(intruder.listen(portOf(site.lab, "statsPort"), "127.0.0.1"), "listening");
    const { output } = await site.update({ ...SWITCH, act });
    intruder.close();
    expect(output).toMatch(/address already in use|already allocated/);
    await expectOriginal();
  });

  async function interruptSwitch(victim: Victim): Promise<void> {
    const { code } = await site.update(disturb("switch", victim));
    expect(code).not.toBe(0);
    await expectOriginal();
  }

  test("the CLI is killed while the original container stops", async () => {
    await interruptSwitch("the CLI");
    expect(await site.lab.run("repair", "--yes")).toMatchObject({ code: 0 });
  });

  test("after Ctrl-C while the original container stops, the next update completes the migration", async () => {
    await interruptSwitch("Ctrl-C");
    await expectCompletion(["s1", "s2"], "Ctrl-C");
  });
});

describe("start-first", () => {
  // With `-t`, no earlier test has deployed the site.
  beforeAll(() => site.lab.up());

  test("--replace of a node gets a rollout, which also drains it", async () => {
    const readIds = () =>
      Promise.all(["s1", "s2"].map(async (name) => (await identity(site.lab, name)).Id));
    const [s1, s2] = await readIds();
    site.flags = ["--replace", "**ComposeNode::s2"];
    const { code, load, output, visits } = await whileVisiting(
      () => sendLong(site.port, "slow POST", 3),
      300,
      () => site.updateUnderLoad(undefined, { rate: 10 }),
    );
    const lost = [...load.lost, ...visits.filter(Boolean)];
    expect({ code, lost, output }).toEqual({ code: 0, lost: [], output });
    expect(await readIds()).toEqual([s1, expect.not.stringContaining(s2)]);
    expect(await site.readVersions()).toEqual({ s1: site.version, s2: site.version });
  });

  test.each<[Phase, Victim, "succeeds" | "fails"]>([
    ["health check", "spare1", "fails"],
    ["health check", "s1", "succeeds"],
    ["drain", "ha", "succeeds"],
    ["drain", "Ctrl-C", "fails"],
    ["verify", "s1", "fails"],
    ["verify", "the CLI", "fails"],
  ])("%s: %s, and the update %s", async (phase, victim, result) => {
    site.change();
    const { code, load, lostHeld, output } = await site.updateUnderLoad(disturb(phase, victim), {
      rate: 10,
    });
    expect({ result: code === 0 ? "succeeds" : "fails", output }).toEqual({ result, output });
    expect((await get(site.port)).status).toBe(200);
    if (victim === "ha") {
      expect(listLostApartFromOutage(load, site.disturbed.from)).toEqual([]);
    } else if (victim === "the CLI" || victim === "Ctrl-C") {
      expect([...load.lost, ...lostHeld]).toEqual([]);
    } else {
      expect(listLostApartFromKill(load, site.disturbed)).toEqual([]);
    }
    if (code === 0) return;
    if (victim !== "the CLI") await site.expectAccurateReport(output);
    await expectCompletion(["s1", "s2"], victim);
  });
});

describe("stop-first with one node", () => {
  beforeAll(async () => {
    await site.lab.configure("updateOrder", "stop-first");
    await site.lab.scale(1);
  });

  test.each<[Phase, Victim]>([
    ["drain", "the CLI"],
    ["health check in place", "s1"],
    ["health check in place", "the CLI"],
  ])("%s: %s, the previous version returns, and no request is lost", async (phase, victim) => {
    const previous = site.version;
    site.change();
    const expectPrevious = async () =>
      expect(await get(site.port)).toEqual({ status: 200, body: previous });
    const failAndRecover = async () => {
      const { code, lostHeld, output } = await site.update(disturb(phase, victim));
      expect(code).not.toBe(0);
      expect(lostHeld).toEqual([]);
      if (victim === "the CLI") {
        // The provider outlives the CLI, and only then restores the node.
        await eventually(expectPrevious);
      } else {
        await expectPrevious();
        await site.expectAccurateReport(output);
      }
    };
    const { lost } = await underLoad(site.lab, failAndRecover, {
      expectedStatuses: { GET: 200, POST: 200 },
      rate: 5,
      // The balancer holds a request for up to 30 s.
      timeoutMs: 45_000,
    });
    expect(lost).toEqual([]);
    await expectCompletion(["s1"], victim);
  });
});

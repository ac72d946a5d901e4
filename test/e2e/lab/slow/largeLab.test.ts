/** Each kind of update on 30 nodes, with `--parallel 1`. A wait for another resource hangs such an update. */
import { scenario } from "../../../support/jest/scenario";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import { expectConfig } from "../../../support/lab/expectConfig";
import { setGreeting } from "../../../support/lab/greeting";
import { runUnlessHung, succeedUnlessHung, UP, upWithOneWorker } from "../../../support/lab/hangs";
import { eventually, get, listContainers, names, portOf } from "../../../support/lab/observe";
import { expectFollowedLogs, whileRunning } from "../../../support/lab/whileRunning";
import { underLoad } from "../../../support/traffic/load";

const NODES = 30;
const LOAD = { rate: 5, postRate: 1, maxLoadMs: 1_500_000 };
jest.setTimeout(LOAD.maxLoadMs);

let lab: LabCheckout;
beforeEach(async () => {
  lab = await LabCheckout.create("e2e-large-lab");
  // A test has fewer free ports than nodes.
  await lab.configure("nodePorts", 0);
  lab.config.nodePorts = 0;
  setGreeting(lab, "first");
});
afterEach(() => lab.remove());

async function scale(nodeCount: number): Promise<void> {
  await lab.configure("nodeCount", nodeCount);
  await upWithOneWorker(lab);
}

/** Expects that exactly these nodes exist, and that each responds through the balancer with this greeting. */
async function expectServing(greeting: string, nodeCount = NODES): Promise<void> {
  await expectConfig(lab, nodeCount);
  const containers = (await listContainers(lab)).map(({ name }) => name);
  expect(containers.sort()).toEqual(["ha", ...names(nodeCount)].sort());
  const greetings: Record<string, string> = {};
  await eventually(async () => {
    for (let i = 0; i < nodeCount; i++) {
      const { body } = await get(portOf(lab, "httpPort"));
      const { hello, tag } = JSON.parse(body) as { hello: string; tag: string };
      greetings[tag] = hello;
    }
    expect(Object.keys(greetings)).toHaveLength(nodeCount);
  });
  expect(new Set(Object.values(greetings))).toEqual(new Set([greeting]));
}

/** Runs an update under load, which must lose no request. @returns the names of the containers that it has created */
async function listCreatedBy(update: () => Promise<unknown>): Promise<string[]> {
  const before = (await listContainers(lab)).map(({ id }) => id);
  const { lost } = await underLoad(lab, async () => void (await update()), LOAD);
  expect(lost).toEqual([]);
  const created = (await listContainers(lab)).filter(({ id }) => !before.includes(id));
  return created.map(({ name }) => name).sort();
}

scenario("30 nodes", (test) => {
  test.step("scaling together with a new version, and a rollback", async () => {
    await scale(10);
    setGreeting(lab, "second");
    expect(await listCreatedBy(() => scale(NODES))).toEqual(names(NODES).sort());
    await expectServing("second");

    const rollBack = () =>
      succeedUnlessHung(lab, ["scaling-lab", "rollback", "--yes"], { parallel: 1 });
    expect(await listCreatedBy(rollBack)).toEqual(names(NODES).sort());
    await expectServing("first");
  });

  test.step("--replace, lost containers and destroy", async () => {
    // Two nodes of the second group, and one of the last.
    const replaced = ["s2", "s30", "s4"];
    const flags = replaced.flatMap((name) => ["--replace", `**Container::${name}`]);
    expect(await listCreatedBy(() => upWithOneWorker(lab, ...flags))).toEqual(replaced);
    await expectServing("first");

    // Nodes of each group.
    const lost = ["s1", "s10", "s19", "s28", "s29", "s30"];
    for (const name of lost) await lab.container(name).remove({ force: true });
    expect(await listCreatedBy(() => upWithOneWorker(lab))).toEqual(lost);
    await expectServing("first");

    await succeedUnlessHung(lab, ["pulumi", "destroy", "--yes", "--parallel", "1"]);
    expect(await lab.leftovers()).toEqual([]);
  });
});

test.each([
  { name: "one worker", parallel: 1 },
  // Pulumi never resolves the id of a failed resource, so free workers do not end a wait for it.
  { name: "free workers", parallel: 64 },
])(
  "with $name, a failed creation ends the update, and the next one completes it",
  async ({ parallel }) => {
    // Five nodes are enough for several groups.
    const nodeCount = 5;
    await scale(2);
    setGreeting(lab, "second");
    await lab.configure("nodeCount", nodeCount);

    // The checks would refuse a name that is taken before the update.
    let blocker: ReturnType<typeof engine.createContainer> | undefined;
    const takeName = (line: string) => {
      if (!line.includes("RollingStep group1")) return;
      const name = `${lab.config.namePrefix}s5`;
      blocker ??= engine.createContainer({ name, Image: "debian:trixie-slim", Cmd: ["true"] });
    };
    await listCreatedBy(async () => {
      const { code, output } = await runUnlessHung(lab, UP, { parallel, onLine: takeName }).finally(
        async () => void (await (await blocker)?.remove()),
      );
      expect(output).toMatch(/s5" is already in use/);
      expect(code).toBeGreaterThan(0);
      await succeedUnlessHung(lab, UP, { parallel });
    });
    await expectServing("second", nodeCount);
  },
);

const autoscaleTo = (count: string) =>
  whileRunning(lab, ["autoscale", "--min", count, "--max", count], /→ \d+ nodes; done in/);

scenario("20 nodes", (test) => {
  test.step("autoscale adds them, and status and logs show all of them", async () => {
    await lab.configure("rollingSteps", 10);
    await lab.configure("nodeCapacity", 50);
    lab.config.nodeCapacity = 50;
    await scale(2);
    await listCreatedBy(() => autoscaleTo("20"));
    await expectServing("first", 20);
    expect((await lab.run("status")).output).toContain("No problems. 20 of 20 nodes serve.");
    await expectFollowedLogs(lab, `http://127.0.0.1:${portOf(lab, "httpPort")}`, names(20));
  });

  test.step("a new version with rollingSteps 10", async () => {
    await lab.configure("nodeCount", 20);
    setGreeting(lab, "second");
    expect(await listCreatedBy(() => succeedUnlessHung(lab, UP))).toEqual(names(20).sort());
    await expectServing("second", 20);
  });

  test.step("autoscale removes them", async () => {
    expect(await listCreatedBy(() => autoscaleTo("2"))).toEqual([]);
    await expectServing("second", 2);
  });
});

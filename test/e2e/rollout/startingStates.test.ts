/**
 * One update from each kind of starting state, on a real engine and under load. test/unit/rollout/model.test.ts combines
 * all states with all changes. Each test begins and ends with two healthy nodes.
 */
import { LabCheckout } from "../../support/lab/checkout";
import { eventually, get, identity, names, runningServers } from "../../support/lab/observe";
import { RolloutSite, type Disturbance } from "../../support/lab/rolloutSite";
import { openPage, sendLong, whileVisiting } from "../../support/traffic/visitors";

let site: RolloutSite;
let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-start-shop");
  site = await RolloutSite.create(lab);
  await lab.configure("compareSeconds", 8);
  await lab.up();
});
afterAll(() => site.remove());

/** Runs an update, and expects that it loses neither short requests nor POSTs that outlast an undrained node. */
async function update(disturbance?: Disturbance) {
  const { code, load, output, visits } = await whileVisiting(
    () => sendLong(site.port, "slow POST", 3),
    300,
    () => site.updateUnderLoad(disturbance, { rate: 10 }),
  );
  const lost = [...load.lost, ...visits.filter(Boolean)];
  expect({ lost, output }).toEqual({ lost: [], output });
  return { code, output };
}

/** Expects that an update leaves exactly the declared nodes, all serving the current version. */
async function expectSuccess(nodeCount = 2): Promise<void> {
  const { code, output } = await update();
  expect({ code, output }).toEqual({ code: 0, output });
  const forEachNode = (value: string) =>
    Object.fromEntries(names(nodeCount).map((name) => [name, value]));
  expect(await site.readVersions()).toEqual(forEachNode(site.version));
  await eventually(async () => expect(await runningServers(lab)).toEqual(forEachNode("UP L7OK")));
}

/** Deploys a version whose checkout returns 500, and expects that no visitor gets this version afterwards. */
async function expectRejection(): Promise<void> {
  const previous = site.version;
  site.change("fails");
  const { code, output } = await whileVisiting(() => openPage(site.port, "/checkout"), 100, update);
  expect(output).toMatch(/the canary check failed[^]*No node was replaced\./);
  expect(code).toBe(1);
  for (let visit = 0; visit < 20; visit++) {
    expect(await get(site.port, "/checkout")).toEqual({ status: 200, body: previous });
  }
  expect(Object.values(await site.readVersions())).not.toContain(site.version);
}

const forBothNodes = (work: (name: string) => Promise<unknown>) => Promise.all(names(2).map(work));
const readIds = () => forBothNodes(async (name) => (await identity(lab, name)).Id);

test("stopped: a bad version reaches no node; after that failed update, a good one reaches all", async () => {
  await lab.container("s2").stop();
  const before = await readIds();
  await expectRejection();
  expect(await readIds()).toEqual(before);
  site.change();
  await expectSuccess();
});

test("refreshed while stopped: the provider's replacements get a rollout", async () => {
  await forBothNodes((name) => lab.container(name).stop());
  await lab.succeed("refresh", "--yes", "--skip-preview", "--stack", lab.stack);
  await forBothNodes((name) => lab.container(name).start());
  // HAProxy's last checks can date from before the stop, so only a response shows that the site is up again.
  await eventually(async () => {
    expect((await get(site.port)).status).toBe(200);
    expect(await runningServers(lab)).toEqual({ s1: "UP L7OK", s2: "UP L7OK" });
  });
  const before = await readIds();
  await expectSuccess();
  for (const id of await readIds()) expect(before).not.toContain(id);
});

test("interrupted: Ctrl-C while the nodes are replaced reports what serves, and the next update completes", async () => {
  site.change();
  const pressCtrlC = (pid: number) => process.kill(-pid, "SIGINT");
  const { code, output } = await update({
    after: / s1 creating replacement/,
    hold: "s1",
    act: pressCtrlC,
  });
  expect(output).toContain("Serving now: spare1, spare2 (new version).");
  await site.expectAccurateReport(output);
  expect(code).not.toBe(0);
  await expectSuccess();
});

/** Restarts of the Docker engine that a lab runs on. */
import { LabCheckout } from "../../../support/lab/checkout";
import { expectAgreement } from "../../../support/lab/cluster";
import { NestedEngine, type EngineRestartMode } from "../../../support/engine/nestedEngine";
import {
  configOnDisk,
  listRespondingNodes,
  eventually,
  get,
  identity,
  names,
  portOf,
  renderPreviewedConfig,
  runningServers,
} from "../../../support/lab/observe";

const NODES = names(2);
const MEMBERS = ["ha", ...NODES];

let nested: NestedEngine | undefined;
let lab: LabCheckout;
beforeAll(async () => {
  nested = await NestedEngine.start("restart", ["debian:trixie-slim"]);
  lab = await LabCheckout.create("e2e-restart", nested);
  await lab.up();
});
afterAll(async () => {
  try {
    await lab?.remove();
  } finally {
    await nested?.remove();
  }
});

/** Waits until exactly these nodes are in haproxy.cfg, are UP and respond through the balancer. */
async function expectServing(nodes: string[]): Promise<void> {
  await eventually(async () => {
    const servers = Object.entries(await runningServers(lab));
    const serving = servers.filter(([, state]) => state === "UP L7OK").map(([name]) => name);
    // HAProxy lists the servers in the order in which they were added.
    expect(serving.sort()).toEqual(nodes);
    expect(await listRespondingNodes(lab, nodes.length)).toEqual(nodes);
    expect(await configOnDisk(lab)).toBe(renderPreviewedConfig(lab, nodes.length));
  });
}

const identify = () => Promise.all(MEMBERS.map((name) => identity(lab, name)));

test.each<EngineRestartMode>(["graceful", "reboot", "power"])(
  "engine restarted, %s: the same containers serve again without an update",
  async (shutdown) => {
    const before = await identify();
    await nested!.restart(shutdown);
    await expectServing(NODES);
    for (const [i, name] of NODES.entries()) {
      const { body } = await get(portOf(lab, "nodePorts") + i);
      expect(JSON.parse(body)).toMatchObject({ tag: name });
    }
    for (const [i, { Id, StartedAt }] of (await identify()).entries()) {
      expect(Id).toBe(before[i].Id);
      expect(StartedAt).not.toBe(before[i].StartedAt);
    }
  },
);

test.each<EngineRestartMode>(["graceful", "power"])(
  "engine restarted, %s: a manually stopped node stays stopped",
  async (shutdown) => {
    await lab.container("s2").stop();
    await nested!.restart(shutdown);
    await expectServing(["s1"]);
    expect((await lab.container("s2").inspect()).State.Running).toBe(false);
    await lab.container("s2").start();
    await expectServing(NODES);
  },
);

test("engine restarted: a manually added node also serves again", async () => {
  expect(await lab.run("node", "add", "s9")).toMatchObject({ code: 0 });
  expect(await expectAgreement(lab)).toEqual([...NODES, "s9"]);
  await nested!.restart("graceful");
  expect(await expectAgreement(lab)).toEqual([...NODES, "s9"]);
  await lab.container("s9").remove({ force: true });
  await expectServing(NODES);
});

test("engine killed: up --refresh starts the lab again, and a preview shows no changes", async () => {
  // The new engine stops the containers that are still running. It handles them like containers that a user
  // has stopped, so it does not start them again. An engine with live-restore would not stop them.
  await nested!.restart("kill");
  await lab.succeed("up", "--refresh", "--yes", "--skip-preview", "--stack", lab.stack);
  await expectServing(NODES);
  const args = ["preview", "--refresh", "--expect-no-changes", "--stack", lab.stack];
  expect(await lab.pulumi(...args)).toMatchObject({ code: 0 });
});

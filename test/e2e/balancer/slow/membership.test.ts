import { setTimeout as delay } from "node:timers/promises";
import { buildFirewallImage, runIptables, signalProcess } from "../../../support/engine/asRoot";
import { configuratorLog } from "../../../support/lab/balancer";
import { LabCheckout } from "../../../support/lab/checkout";
import { pauseNode, startManualTestNode, expectAgreement } from "../../../support/lab/cluster";
import { controlService } from "../../../support/lab/faults";
import { underLoad } from "../../../support/traffic/load";
import {
  runningServers,
  identity,
  inContainer,
  listRespondingNodes,
  renderPreviewedConfig,
  configOnDisk,
  eventually,
  get,
  names,
  portOf,
} from "../../../support/lab/observe";
import { testManualNodes } from "./manualNodes.cases";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-member");
  await lab.up();
});
afterAll(() => lab.remove());

const awaitAgent = (name: string) =>
  eventually(async () => expect(await inContainer(lab, name, "serf", "members")).not.toBe(""));

/** Kills process 1 of a container, as a crash does, and waits until Docker has restarted the container. */
async function crash(name: string): Promise<void> {
  const { Pid } = (await lab.container(name).inspect()).State;
  await signalProcess(Pid, "KILL");
  await eventually(async () => {
    const { State } = await lab.container(name).inspect();
    expect(State.Running).toBe(true);
    expect(State.Pid).not.toBe(Pid);
  });
}

const kill = (name: string) => lab.container(name).kill();
const start = (name: string) => lab.container(name).start();
const restart = (name: string) => lab.container(name).restart({ t: 10 });

const listApplies = async () =>
  (await configuratorLog(lab)).filter((line) => line.startsWith("applied"));

/** Expects only the declared nodes in all parts of the lab, and the haproxy.cfg of the preview. */
async function expectDeclared(nodeCount: number): Promise<void> {
  expect(await expectAgreement(lab)).toEqual(names(nodeCount));
  expect(await configOnDisk(lab)).toBe(renderPreviewedConfig(lab, nodeCount));
}

describe("any start order ends in the same membership", () => {
  const orders = [
    ["ha", "s1", "s2"],
    ["s1", "ha", "s2"],
    ["s2", "s1", "ha"],
  ];
  test.each(orders)("%s, %s, %s", async (...order) => {
    await Promise.all(order.map(kill));
    for (const name of order) {
      await start(name);
      await awaitAgent(name);
    }
    await expectDeclared(2);
  });
});

describe("any restart ends in the same membership, also for a manually added node", () => {
  beforeAll(() => startManualTestNode(lab, "s9"));
  afterAll(() => lab.container("s9").remove({ force: true }));

  const expectAll = async () => expect(await expectAgreement(lab)).toEqual(["s1", "s2", "s9"]);

  test("docker restart ha", async () => {
    await restart("ha");
    await expectAll();
  });

  test("process 1 of ha is killed, and Docker restarts the container", async () => {
    await crash("ha");
    await expectAll();
  });

  // Several rounds, because the order of the messages is random.
  test.each([1, 2])("all containers restart at once, round %i", async () => {
    await Promise.all(["ha", "s1", "s2", "s9"].map(restart));
    await expectAll();
  });
});

test("add s3 and s4, stop both, add s5: all parts of the lab agree after each step", async () => {
  const expectNodes = async (nodes: string[]) => {
    expect(await expectAgreement(lab)).toEqual(nodes);
    expect(await listRespondingNodes(lab, nodes.length)).toEqual(nodes);
  };
  const first = "s3";
  const second = "s4";
  const third = "s5";
  try {
    await expectNodes(["s1", "s2"]);
    await startManualTestNode(lab, first);
    await startManualTestNode(lab, second);
    await expectNodes(["s1", "s2", "s3", "s4"]);
    await Promise.all([first, second].map((name) => lab.container(name).stop({ t: 10 })));
    await expectNodes(["s1", "s2"]);
    await startManualTestNode(lab, third);
    await expectNodes(["s1", "s2", "s5"]);
  } finally {
    for (const name of [first, second, third]) {
      await lab
        .container(name)
        .remove({ force: true })
        .catch(() => undefined);
    }
  }
});

describe("a false alarm of gossip removes no node and loses no request", () => {
  beforeAll(buildFirewallImage);

  const signal = (name: string, option: string) => controlService(lab, name, option, "serf");

  /** The status of each member, according to the gossip agent of ha. */
  async function statuses(): Promise<string[]> {
    const json = await inContainer(lab, "ha", "serf", "members", "-format=json");
    const { members } = JSON.parse(json) as { members: { name: string; status: string }[] };
    // Serf remembers the nodes of earlier tests for a day.
    return members
      .filter(({ name }) => healed.some((line) => line.startsWith(`${name} `)))
      .map(({ name, status }) => `${name} ${status}`)
      .sort();
  }

  const awaitStatuses = (wanted: string[]) =>
    eventually(async () => expect(await statuses()).toEqual(wanted));
  const healed = ["ha alive", "s1 alive", "s2 alive"];

  /** Blocks gossip between a container and an address while `work` runs. `0.0.0.0/0` means all. */
  async function withoutGossip(name: string, address: string, work: () => Promise<void>) {
    const rules = ["udp", "tcp"].flatMap((protocol) => [
      `INPUT -s ${address} -p ${protocol} --dport 7946 -j DROP`,
      `OUTPUT -d ${address} -p ${protocol} --dport 7946 -j DROP`,
    ]);
    const change = (option: string) =>
      runIptables(
        lab.container(name).id,
        rules.map((rule) => `${option} ${rule}`),
      );
    await change("--append");
    try {
      await work();
    } finally {
      await change("--delete");
    }
  }

  const alarms: [what: string, alarm: () => Promise<unknown>][] = [
    ["serf killed in one node", () => signal("s1", "-k")],
    ["serf killed in ha", () => signal("ha", "-k")],
    [
      "serf killed in all containers",
      () => Promise.all(["ha", "s1", "s2"].map((name) => signal(name, "-k"))),
    ],
    [
      "serf paused in one node",
      async () => {
        await signal("s1", "-p");
        await awaitStatuses(["ha alive", "s1 failed", "s2 alive"]);
        await signal("s1", "-c");
      },
    ],
    [
      "gossip blocked between ha and a node",
      () => withoutGossip("ha", addressOf("s1"), () => delay(8000)),
    ],
    [
      "ha's agent reports a healthy node as leaving",
      async () => {
        // While s1's agent is paused, it cannot correct the wrong status. While s2's agent is paused, it cannot confirm
        // that s1 is unresponsive. After 18 s, ha would stop waiting for that confirmation.
        await Promise.all(["s1", "s2"].map((name) => signal(name, "-p")));
        try {
          const members = await inContainer(
            lab,
            "ha",
            "sh",
            "-c",
            "serf force-leave s1; serf members",
          );
          expect(members).toMatch(/^s1 .* leaving /m);
          // In this time, the configurator reads the status five times.
          await delay(1000);
        } finally {
          // Resume s1 first. Otherwise s2 would report s1 as unresponsive, and the status would become "left".
          await signal("s1", "-c");
          await eventually(async () => expect(await statuses()).toContain("s1 alive")).finally(() =>
            signal("s2", "-c"),
          );
        }
      },
    ],
    [
      "all gossip lost",
      () =>
        withoutGossip("ha", "0.0.0.0/0", () =>
          awaitStatuses(["ha alive", "s1 failed", "s2 failed"]),
        ),
    ],
  ];

  test.each(alarms)("%s", async (what, alarm) => {
    await expectDeclared(2);
    const before = await listApplies();
    const { sent, lost } = await underLoad(lab, async () => {
      await alarm();
      await awaitStatuses(healed);
    });
    console.log(`${what}: ${sent} requests sent, ${lost.length} lost`);
    expect(lost).toEqual([]);
    expect(await listApplies()).toEqual(before);
    await expectDeclared(2);
  });
});

function addressOf(name: string): string {
  const prefix = String(lab.config.subnet).replace("0/24", "");
  const host = name === "ha" ? 42 : 10 + Number(name.slice(1));
  return `${prefix}${host}`;
}

test("after docker stop, the node leaves the cluster, and no request is lost", async () => {
  await expectDeclared(2);
  const { sent, lost } = await underLoad(lab, async () => {
    await lab.container("s2").stop({ t: 10 });
    expect(await expectAgreement(lab)).toEqual(["s1"]);
    await start("s2");
    await expectDeclared(2);
  });
  console.log(`docker stop and start: ${sent} requests sent, ${lost.length} lost`);
  expect(lost).toEqual([]);
  const log = await inContainer(lab, "ha", "cat", "/var/log/serf.log");
  const departures = log.split("\n").filter((line) => /\tmember-(leave|failed)\ts2\t/.test(line));
  expect(departures.at(-1)).toContain("member-leave");
});

test("every container exits with 0 before docker stop times out", async () => {
  const containers = ["s1", "s2", "ha"];
  for (const name of containers) {
    await lab.container(name).stop({ t: 10 });
    expect((await lab.container(name).inspect()).State.ExitCode).toBe(0);
  }
  await Promise.all(containers.map(start));
  await expectDeclared(2);
});

test("Docker restarts a node that died, and the node serves again", async () => {
  const { Id } = await identity(lab, "s2");
  await crash("s2");
  // Until the node responds again, HAProxy can still show its state from before the crash.
  await eventually(async () => expect((await get(portOf(lab, "nodePorts") + 1)).status).toBe(200));
  await expectDeclared(2);
  expect((await identity(lab, "s2")).Id).toBe(Id);
  expect(await listRespondingNodes(lab, 2)).toEqual(["s1", "s2"]);
});

test("a node can restart while all other nodes are paused", async () => {
  await lab.scale(4);
  const aliveInHa = async () =>
    (await inContainer(lab, "ha", "serf", "members", "-status=alive"))
      .split("\n")
      .map((line) => line.split(" ")[0])
      .filter(Boolean)
      .sort();
  for (const name of names(3)) await pauseNode(lab, name);
  try {
    await eventually(async () => expect(await aliveInHa()).toEqual(["ha", "s4"]));
    await lab.container("s4").restart({ t: 10 });
    await eventually(async () => expect((await runningServers(lab)).s4).toBe("UP L7OK"));
  } finally {
    for (const name of names(3)) await lab.container(name).unpause();
  }
  expect(await expectAgreement(lab)).toEqual(names(4));
});

describe("manually added nodes", () => testManualNodes(() => lab));

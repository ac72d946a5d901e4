/** The orders of events in which a balancer sees two tasks of a node without Serf, and one of them leaves. */
import { parse } from "yaml";
import { runInContainer } from "../../../../lib/engine/exec";
import type { ProxyNode } from "../../../../lib/haproxy/render";
import { connectMachine, type SwarmMachine } from "../../../../workshop/machines/project";
import { findTask, listRunning } from "../../../support/engine/machines";
import { eventually } from "../../../support/lab/observe";
import { FAILED_MACHINE_LIMITS, SwarmLab } from "../../../support/lab/swarmLab";
import { expectServed, HEALTHCHECK, SwarmApp } from "../../../support/projects/swarmApp";
import { formatLoadResult } from "../../../support/traffic/load";

const RUNS = [1, 2, 3, 4, 5];

const app = new SwarmApp();
let swarm: SwarmLab;
/** The version that serves. */
let released = "first";

const writeVersion = (version: string) => app.writeVersion(version, "sleep 3", HEALTHCHECK);

beforeAll(async () => {
  writeVersion(released);
  // The manager has to stay connected, so it runs no node.
  const config = { ...app.config, placement: "node.role==worker" };
  swarm = await SwarmLab.create("e2e-twotasks", config);
});
afterAll(async () => {
  await swarm?.remove();
  app.remove();
});

/** The running containers of a node, also those that are not healthy yet. */
async function listTasks(node: string) {
  const lists = swarm.machines.map(async (machine) => {
    const containers = await listRunning(machine, swarm.service(node));
    return containers.map((container) => ({ machine, container }));
  });
  return (await Promise.all(lists)).flat();
}
type Task = Awaited<ReturnType<typeof listTasks>>[number];

const awaitOnlyTask = (node: string) =>
  eventually(async () => {
    const tasks = await listTasks(node);
    expect(tasks).toHaveLength(1);
    return tasks[0];
  });

test("a task that DNS has lost gets the command that helps", async () => {
  const { container, machine } = await awaitOnlyTask("s1");
  // This removes the record, while Swarm still reports the task as running.
  const network = connectMachine(machine).getNetwork(swarm.service("heig"));
  await network.disconnect({ Container: container.id });
  const command = `docker service update --force ${swarm.service("s1")}`;
  await eventually(async () => {
    const { output } = await swarm.command("status");
    expect(output).toContain(`Docker's DNS does not list it. Run:\n  ${command}`);
  });
  // Only an update that changes something waits for the nodes.
  await swarm.lab.configure("nodeCount", 3);
  expect((await swarm.lab.pulumi("up", "--yes", "--skip-preview")).output).toContain(command);

  await swarm.lab.shell(command);
  await swarm.lab.configure("nodeCount", 2);
  await swarm.lab.up();
  await eventually(async () => expect((await swarm.command("status")).code).toBe(0));
});

const awaitNewTask = (node: string, ...known: Task[]) =>
  eventually(async () => {
    const ids = known.map(({ container }) => container.id);
    const task = (await listTasks(node)).find(({ container }) => !ids.includes(container.id));
    expect(task).toBeDefined();
    return task!;
  });

async function readAddress({ container }: Task): Promise<string> {
  const { Networks } = (await container.inspect()).NetworkSettings;
  return Networks[swarm.service("heig")].IPAddress;
}

async function runInBalancer(machine: SwarmMachine, ...command: string[]): Promise<string> {
  const balancer = await findTask(machine, swarm.service("ha"));
  return (await runInContainer(balancer!, command)).stdout;
}

/** Waits until the DNS of these machines lists exactly these tasks of s1. */
async function awaitListed(machines: SwarmMachine[], ...tasks: Task[]): Promise<void> {
  const wanted = new Set(await Promise.all(tasks.map(readAddress)));
  for (const machine of machines) {
    await eventually(async () => {
      const records = await runInBalancer(machine, "getent", "ahostsv4", "s1");
      expect(new Set(records.match(/^\S+/gm))).toEqual(wanted);
    });
  }
}

/** Waits until these balancers have checked a task of s1. /nodes has the address of the last one that DNS has added. */
async function awaitChecked(machines: SwarmMachine[], ...candidates: Task[]): Promise<void> {
  const addresses = await Promise.all(candidates.map(readAddress));
  for (const machine of machines) {
    await eventually(async () => {
      const node = parse(await runInBalancer(machine, "cat", "/nodes/s1.yaml")) as ProxyNode;
      expect(addresses).toContain(node.address);
    });
  }
}

/** During `work`, a worker gets no orders from the manager. So it stops no task, and its tasks stay in DNS. */
async function withoutOrders(machine: SwarmMachine, work: () => Promise<void>): Promise<void> {
  const rule = "INPUT -p tcp --sport 2377 -j DROP";
  await swarm.inMachine(machine, `iptables -I ${rule}`);
  await work().finally(() => swarm.inMachine(machine, `iptables -D ${rule}`));
}

const except = (...excluded: SwarmMachine[]) =>
  swarm.machines.filter((machine) => !excluded.includes(machine));

/** Runs `work` with load on these machines, and then expects that every balancer uses every node. */
async function expectNoNodeLost(on: SwarmMachine[], nodes: string[], work: () => Promise<void>) {
  const settle = async () => {
    await work();
    for (const node of nodes) await awaitOnlyTask(node);
    await swarm.awaitAgreement();
  };
  const results = await swarm.load(settle, on, FAILED_MACHINE_LIMITS);
  console.log([expect.getState().currentTestName, ...results.map(formatLoadResult)].join("\n"));
  expect(results.map(({ lost }) => lost)).toEqual(on.map(() => []));
  await expectServed(swarm.machines, released, nodes);
}

test.each(RUNS)("a machine is cut off until its node has moved, and returns: run %d", async () => {
  const old = await awaitOnlyTask("s1");
  const { machine } = old;
  // Swarm does not move a node back, but gives a new task to the worker that has fewer.
  const s2 = await awaitOnlyTask("s2");
  if (s2.machine === machine) {
    await s2.container.kill();
    expect((await awaitNewTask("s2", s2)).machine).not.toBe(machine);
  }
  await swarm.awaitAgreement();

  const others = except(machine);
  await expectNoNodeLost(others, ["s1", "s2"], async () => {
    await swarm.setDisconnected(machine, true);
    const moved = await awaitNewTask("s1", old);
    await awaitListed(others, moved);
    await awaitChecked(others, moved);
    // The old task returns to DNS if gossip reconnects before the manager does. This makes gossip win the race.
    await withoutOrders(machine, async () => {
      await swarm.setDisconnected(machine, false);
      await awaitListed(others, old, moved);
      await awaitChecked(others, old);
    });
  });
});

describe("with one node,", () => {
  const up = () => swarm.lab.pulumi("up", "--yes", "--skip-preview");

  beforeAll(() => swarm.startWith(1));

  test.each(RUNS)("a release's second task passes and then crashes: run %d", async (run) => {
    const old = await awaitOnlyTask("s1");
    writeVersion(`crashing ${run}`);
    await expectNoNodeLost(swarm.machines, ["s1"], async () => {
      const outcome = up();
      const first = await awaitNewTask("s1", old);
      await first.container.kill();
      const second = await awaitNewTask("s1", old, first);
      await awaitListed(swarm.machines, old, second);
      await awaitChecked(swarm.machines, second);
      await second.container.kill();
      // The update gives up at the sixth crash, so it undoes the release while only the old task is healthy.
      const crashed = [first, second];
      while (crashed.length < 6) {
        const task = await awaitNewTask("s1", old, ...crashed);
        await task.container.kill();
        crashed.push(task);
      }
      expect(await outcome).toMatchObject({
        code: 1,
        output: expect.stringMatching(/s1 keeps crashing[^]*serves again on s1/) as string,
      });
    });
    expect((await awaitOnlyTask("s1")).container.id).toBe(old.container.id);
  });

  test.each(RUNS)("a balancer restarts during a release: run %d", async (run) => {
    const old = await awaitOnlyTask("s1");
    // Odd runs restart the balancer that the update queries. The remaining machine gets the load.
    const [restarted, loaded] = run % 2 ? except(old.machine) : except(old.machine).reverse();
    released = `restart ${run}`;
    writeVersion(released);
    await expectNoNodeLost([loaded], ["s1"], async () => {
      const outcome = up();
      const task = await awaitNewTask("s1", old);
      // Both tasks are in DNS only for a moment, unless the order to stop the old one is late.
      await withoutOrders(old.machine, async () => {
        await awaitListed([restarted], old, task);
        const balancer = (await findTask(restarted, swarm.service("ha")))!;
        await balancer.kill();
        await awaitChecked([restarted], old, task);
        await awaitListed([restarted], old, task);
      });
      expect(await outcome).toMatchObject({ code: 0 });
    });
  });
});

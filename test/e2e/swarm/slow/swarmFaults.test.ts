/** The lab on a Swarm of three machines: an upgrade, faults under load, invalid configuration, and central logs. */
import { runInContainer } from "../../../../lib/engine/exec";
import { connectMachine, type SwarmMachine } from "../../../../workshop/machines/project";
import { scenario } from "../../../support/jest/scenario";
import { engine as outer } from "../../../support/lab/checkout";
import { formatLoadResult, findOutageWindow, type LoadResult } from "../../../support/traffic/load";
import { findTask, portOf, renewRegistryPassword } from "../../../support/engine/machines";
import { eventually, get, listContainers } from "../../../support/lab/observe";
import { asReleased, RELEASES, rememberContainers } from "../../../support/releases/release";
import {
  FAILED_MACHINE_LIMITS,
  SWARM_FAULTS,
  SwarmLab,
  trySwarmFault,
} from "../../../support/lab/swarmLab";

let swarm: SwarmLab;
beforeAll(async () => {
  swarm = await SwarmLab.create("e2e-swarmfaults", {}, (lab) => asReleased(lab, RELEASES[0]).up());
});
afterAll(() => swarm?.remove());

const preview = () => swarm.lab.succeed("preview", "--stack", swarm.lab.stack);
const up = (...args: string[]) =>
  swarm.lab.pulumi("up", "--yes", "--skip-preview", ...args, "--stack", swarm.lab.stack);

async function withoutLoss(work: () => Promise<unknown>): Promise<void> {
  const results = await reportLoad(work);
  expect(results.map(({ lost }) => lost)).toEqual([[], [], []]);
}

/** Sends requests to the port of every machine during `work`, and prints the results. */
async function reportLoad(work: () => Promise<unknown>): Promise<LoadResult[]> {
  const results = await swarm.load(work);
  report(results.map((result, i) => [swarm.machines[i].name, result]));
  return results;
}

function report(results: [machine: string, result: LoadResult][]): void {
  console.log(results.map(([name, result]) => `${name}: ${formatLoadResult(result)}`).join("\n"));
}

test("an upgrade from the oldest release replaces the balancers one after the other", async () => {
  const { lab, machines } = swarm;
  const expectKept = await rememberContainers(lab, async () => {
    const lists = machines.map((machine) => listContainers(lab, connectMachine(machine)));
    return (await Promise.all(lists)).flat().filter(({ state }) => state === "running");
  });
  const results = await reportLoad(() => lab.up());
  const closed = results.map(findOutageWindow).sort((a, b) => a.from - b.from);
  closed.slice(1).forEach(({ from }, i) => expect(from).toBeGreaterThan(closed[i].until));
  await swarm.awaitAgreement();
  await expectKept();
});

test.each(SWARM_FAULTS)("$name: the other engines lose no request", async (fault) => {
  await swarm.startWith(4);
  const before = await swarm.readTasks();
  const { results, tookMs } = await trySwarmFault(swarm, fault);
  report(results);
  console.log(`${fault.name}: ${tookMs} ms`);
  expect(results.map(([, { lost }]) => lost)).toEqual(results.map(() => []));
  const after = await swarm.readTasks();
  if (fault.name === "a node killed") {
    const { s1, ...others } = after;
    expect({ s1: before.s1, ...others }).toEqual(before);
    expect(s1).not.toBe(before.s1);
  }
});

test("scaling to 20 nodes and back loses no request", async () => {
  await swarm.startWith(4);
  // Sixteen nodes start at once, on machines that share their cores with each other and with other tests.
  await swarm.lab.configure("readyTimeout", 180);
  for (const nodeCount of [20, 4]) {
    await withoutLoss(() => swarm.scale(nodeCount));
    await swarm.awaitAgreement();
  }
  await swarm.lab.succeed("config", "rm", "readyTimeout", "--stack", swarm.lab.stack);
});

test("every balancer uses a manually added node until the node is removed", async () => {
  await swarm.startWith(4);
  await withoutLoss(async () => {
    const added = await swarm.command("node", "add", "s9");
    expect(added).toMatchObject({ code: 0, output: expect.stringContaining("s9 is in") as string });
    await eventually(async () => {
      const { code, output } = await swarm.command("status");
      expect({ code, output }).toMatchObject({ code: 0 });
      expect(output).toMatch(/^s9 +serving /m);
    });
    const taken = await swarm.command("node", "add", "s3");
    expect(taken.output).toContain("s3 is a declared node");
    expect(await swarm.command("node", "remove", "s9")).toMatchObject({ code: 0 });
  });
  await swarm.awaitAgreement();
});

test("refresh shows a manually scaled or removed service, and up --refresh repairs it", async () => {
  await swarm.startWith(4);
  const s3 = swarm.manager.getService(swarm.service("s3"));
  const { Version, Spec } = (await s3.inspect()) as { Version: { Index: number }; Spec: object };
  await s3.update({
    _query: { version: Version.Index },
    _body: { ...Spec, Mode: { Replicated: { Replicas: 0 } } },
  });
  await swarm.manager.getService(swarm.service("s4")).remove();
  await eventually(async () =>
    expect((await swarm.command("status")).output).not.toMatch(/^s4 +serving /m),
  );
  const shown = await swarm.lab.succeed("refresh", "--yes", "--diff", "--stack", swarm.lab.stack);
  expect(shown).toMatch(/~ Replicas: 1 => 0/);
  expect(shown).toMatch(/- lab:index:SwarmService: \(delete\)/);
  expect(shown).toMatch(/^ *- +server s4 /m);
  await withoutLoss(async () => {
    const { code, output } = await up("--refresh");
    expect({ code, output }).toMatchObject({ code: 0 });
  });
  await swarm.awaitAgreement();
});

test("after all balancers were killed at once, they use the same nodes again", async () => {
  await swarm.startWith(4);
  const before = await swarm.readTasks();
  const balancers = swarm.machines.map((machine) => findTask(machine, swarm.service("ha")));
  await reportLoad(async () => {
    await Promise.all((await Promise.all(balancers)).map((balancer) => balancer!.kill()));
    await swarm.awaitAgreement();
  });
  expect(await swarm.readTasks()).toEqual(before);
});

test("without a quorum, up, repair, start and clean fail with this reason and change nothing", async () => {
  await swarm.startWith(4);
  await swarm.setMachine("machine2", { Role: "manager" });
  await eventually(async () =>
    expect(await connectMachine(swarm.machines[1]).listNodes()).toHaveLength(3),
  );
  await swarm.runMachines("kill", "2");
  try {
    // The remaining manager stays the leader until its lease expires.
    await eventually(() =>
      expect(swarm.manager.listServices()).rejects.toThrow("The swarm does not have a leader"),
    );
    const { code, output } = await up();
    expect(output).toMatch(
      /nothing was changed, because\n +orchestrator is swarm, but .* says: .* does not have a leader/,
    );
    expect(code).not.toBe(0);

    const { lab } = swarm;
    const exportState = () => lab.succeed("stack", "export", "--stack", lab.stack);
    const state = await exportState();
    for (const [command, ...options] of [["repair"], ["start"], ["clean", "--yes"]]) {
      const refused = await lab.run(command, ...options);
      expect(refused.output).toMatch(/nothing was changed.* does not have a leader/);
      expect(refused.code).not.toBe(0);
    }
    expect(await exportState()).toBe(state);
  } finally {
    await swarm.runMachines("start", "2");
    await eventually(() => swarm.setMachine("machine2", { Role: "worker" }));
  }
  await swarm.awaitAgreement();
});

test("after the leader of three managers was killed, updates work through another manager", async () => {
  await swarm.startWith(4);
  const [first, ...others] = swarm.machines;
  const setRoles = async (Role: "manager" | "worker") => {
    for (const { name } of others) {
      await eventually(() => swarm.setMachine(name, { Role }));
    }
  };
  await setRoles("manager");
  await eventually(async () =>
    expect((await swarm.listNodes()).map((node) => node.ManagerStatus?.Reachability)).toEqual(
      swarm.machines.map(() => "reachable"),
    ),
  );
  try {
    const work = async () => {
      await swarm.runMachines("kill", "1");
      swarm.useApiOf(others[0]);
      await eventually(() => swarm.listNodes());
      await swarm.awaitDeparture(first);
      await swarm.awaitAgreement(others);
      await swarm.scale(5);
      await swarm.awaitAgreement(others);
    };
    const results = await swarm.load(work, others, FAILED_MACHINE_LIMITS);
    report(results.map((result, i) => [others[i].name, result]));
    expect(results.map(({ lost }) => lost)).toEqual([[], []]);
  } finally {
    await swarm.runMachines("start", "1");
    swarm.useApiOf(first);
    await setRoles("worker");
  }
  await swarm.awaitAgreement();
});

test.each([
  {
    name: "a worker as DOCKER_HOST",
    machine: 1,
    message: /orchestrator is swarm, but .* says: .*Worker nodes can't .*Managers: \S+:2377/,
  },
  {
    name: "a wrong password",
    change: { registryPassword: "a wrong one" },
    message:
      /registry: got "machine-registry:5000", expected a registry that .* may push to \(it says: .*\)/,
  },
])("up with $name fails and changes nothing", async ({ change = {}, machine = 0, message }) => {
  const { lab, machines } = swarm;
  Object.assign(lab.host, { dockerHost: machines[machine].dockerHost });
  for (const [key, value] of Object.entries<string>(change)) await lab.configure(key, value);
  try {
    const { code, output } = await up();
    expect({ code, output }).toMatchObject({ output: expect.stringMatching(message) as string });
    expect(output).toContain("nothing was changed, because");
    expect(code).not.toBe(0);
    expect(output).not.toContain("a wrong one");
  } finally {
    Object.assign(lab.host, { dockerHost: machines[0].dockerHost });
    for (const key of Object.keys(change)) await lab.configure(key, lab.config[key]);
  }
});

test("if no engine may run a node, up fails with the error of the node's task", async () => {
  await swarm.startWith(3);
  await swarm.lab.configure("placement", "node.labels.disk==ssd");
  await swarm.lab.configure("readyTimeout", 10);
  // The update stops at s1. The others continue to serve.
  await withoutLoss(async () => {
    const { code, output } = await up();
    expect(code).not.toBe(0);
    expect(output).toMatch(
      /error: not serving after 80 s: s1 is pending: no suitable node \(scheduling constraints not satisfied/,
    );
  });
  await swarm.lab.succeed("config", "rm", "placement", "--stack", swarm.lab.stack);
  await swarm.lab.configure("readyTimeout", 60);
  await withoutLoss(() => swarm.lab.up());
  await swarm.awaitAgreement();
});

test("after a change of the registry password, nodes avoid only an engine that cannot reach the registry", async () => {
  await swarm.startWith(3);
  const password = await renewRegistryPassword();
  swarm.lab.config.registryPassword = password;
  await swarm.lab.configure("registryPassword", password);
  const third = swarm.machines[2];
  const reject = (change: "-I" | "-D") =>
    swarm.inMachine(third, `iptables ${change} OUTPUT -p tcp --dport 5000 -j REJECT`);
  await reject("-I");
  swarm.lab.edit("images/webapp/Dockerfile", /$/, "LABEL relabelled=1\n");
  try {
    await withoutLoss(() => swarm.lab.up());
    await swarm.awaitAgreement();
    const tasks = Object.values(await swarm.readTasks());
    const used = new Set(tasks.map((task) => task.split(" ")[0]));
    expect([...used].sort()).toEqual(["machine1", "machine2"]);
  } finally {
    await reject("-D");
  }
});

test("a release that crashes under s6 is undone, and its log is shown once", async () => {
  await swarm.startWith(3);
  await swarm.lab.configure("readyTimeout", 30);
  const crash = "RUN printf '#!/bin/sh\\necho bad setting; exit 1' >/etc/s6/app/run\n";
  const undo = swarm.lab.edit("images/webapp/Dockerfile", /$/, crash);
  await withoutLoss(async () => {
    const [, error] = (await up().finally(undo)).output.split("Diagnostics:");
    expect(error.match(/bad setting/g)).toHaveLength(1);
    expect(error).toContain("serves again on s1");
  });
  await swarm.lab.configure("readyTimeout", 60);
  await swarm.lab.up();
});

test("a balancer image that does not start is rolled back, and the other engines still serve", async () => {
  await swarm.startWith(3);
  const undo = swarm.lab.edit("images/ha/Dockerfile", /$/, 'ENTRYPOINT ["false"]\n');
  const results = await reportLoad(async () => {
    const { code, output } = await up();
    expect(code).not.toBe(0);
    expect(output).toMatch(
      /error: the balancer was rolled back, as the new one on machine\d is failed: task: non-zero exit \(1\)/,
    );
  });
  expect(results.filter(({ lost }) => lost.length > 0)).toHaveLength(1);
  expect((await up()).output).toContain("error: the balancer was rolled back");
  // That rollback must not fail the update that repairs the image.
  undo();
  expect(await up()).toMatchObject({ code: 0 });
  await swarm.awaitAgreement();
});

/** Sends a request inside a machine, because a lab without a Swarm has its ports only on 127.0.0.1. */
async function requestInside(machine: SwarmMachine): Promise<string> {
  const script = "exec 3<>/dev/tcp/127.0.0.1/80; printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3";
  const container = outer.getContainer(machine.name);
  return (await runInContainer(container, ["bash", "-c", script])).stdout;
}

async function findCollector(): Promise<SwarmMachine> {
  for (const machine of swarm.machines) {
    if (await findTask(machine, swarm.service("logs"))) return machine;
  }
  throw new Error("no machine has the log collector");
}

const ADDED_CONTAINER = `new docker.Container("cache", { name: "cache", image: "debian:trixie-slim",
  command: ["sleep", "infinity"], init: true, networksAdvanced: [{ name: network.name }] });`;

scenario("the lab leaves the Swarm, and returns with central logs", (test) => {
  test.step("one update moves the lab from a Swarm to one engine, and another moves it back and adds central logs", async () => {
    await swarm.startWith(3);
    const { lab, machines, manager } = swarm;
    const setOrchestrator = async (orchestrator: "docker" | "swarm") => {
      lab.config.orchestrator = orchestrator;
      await lab.configure("orchestrator", orchestrator);
    };
    await setOrchestrator("docker");
    lab.edit("index.ts", /^/, 'import * as docker from "@pulumi/docker";\n');
    const undo = lab.edit("index.ts", "  const balancer =", `${ADDED_CONTAINER}\n$&`);
    expect(await preview()).toMatch(/\+-.*heig.*replace/);
    await lab.up();
    expect(await manager.listServices()).toEqual([]);
    expect(await requestInside(machines[0])).toContain('"hello":"world"');
    await setOrchestrator("swarm");

    // A Swarm needs another network, and Pulumi would first delete the containers in the old one.
    const listIds = async () => (await manager.listContainers()).map(({ Id }) => Id).sort();
    const ids = await listIds();
    await expect(lab.up()).rejects.toThrow(/orchestrator: got "swarm".* does not declare cache/);
    expect(await listIds()).toEqual(ids);
    undo();
    const moved = ADDED_CONTAINER.replace("network.name", "site.network.name");
    lab.edit("index.ts", "  return site.outputs;", `${moved}\n$&`);

    lab.config.centralLogs = "true";
    await lab.configure("centralLogs", "true");
    await lab.up();
    await swarm.awaitAgreement();
    expect((await manager.getContainer("cache").inspect()).State.Running).toBe(true);
  });

  test.step("the log collector has the lines of all engines, also the last lines of a killed engine", async () => {
    const collecting = await findCollector();
    swarm.useApiOf(collecting);
    const marks = Array.from({ length: 30 }, (_, i) => `/?mark=${i}-`);
    for (const path of marks) await get(portOf(collecting.url), path);
    const killed = swarm.machines.findLast(({ name }) => name !== collecting.name)!;
    await swarm.runMachines("kill", String(killed.number));
    await eventually(async () => {
      const { output } = await swarm.command("logs", "--central");
      expect(marks.filter((mark) => !output.includes(mark))).toEqual([]);
      for (const name of ["s1", "s2", "s3"]) expect(output).toMatch(new RegExp(` ${name} +app: `));
    });
  });
});

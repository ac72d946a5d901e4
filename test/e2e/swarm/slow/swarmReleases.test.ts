/** Failed releases, rules and secrets of an application without Serf on a Swarm, and the upgrade from 0.4.0. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import type Docker from "dockerode";
import { findTask, listRunning } from "../../../support/engine/machines";
import type { LabCheckout } from "../../../support/lab/checkout";
import { eventually } from "../../../support/lab/observe";
import { SwarmLab } from "../../../support/lab/swarmLab";
import { whileRunning } from "../../../support/lab/whileRunning";
import { commandsIn } from "../../../support/manual/commandsIn";
import { expectServed, HEALTHCHECK, SwarmApp } from "../../../support/projects/swarmApp";
import { asReleased } from "../../../support/releases/release";
import { findOutageWindow, formatLoadResult } from "../../../support/traffic/load";

const CRASH = "echo bad setting; exit 1";
const ERRORS = "echo no database; sed -i 's/200 OK/500 Error/' /http.pl";
const READ_SECRET = "grep -q right /run/secrets/key || { echo access denied; exit 1; }";

const app = new SwarmApp();
const rules = `${app.folder}.cfg`;
let swarm: SwarmLab;

const writeVersion = (version: string, boot = "", instruction = "") =>
  app.writeVersion(version, `${READ_SECRET}\n${boot}`, instruction);

const setRule = (line = "http-response set-header x-rule 1") =>
  writeFileSync(rules, `frontend\n  ${line}\n`);
const setSecret = (lab: LabCheckout, value: string) =>
  lab.configureSecret("--path", "appSecrets.key", value);

beforeAll(async () => {
  writeVersion("1");
  setRule();
  const config = { ...app.config, haproxyLines: rules };
  swarm = await SwarmLab.create("e2e-swarmreleases", config, async (lab) => {
    await setSecret(lab, "right");
    // Docker refuses a secret whose name begins with this key.
    await lab.configureSecret("--path", "appSecrets._other", "unused");
    await asReleased(lab, "12d61bff").up();
  });
});
afterAll(async () => {
  await swarm?.remove();
  app.remove();
  rmSync(rules);
});

const preview = (...args: string[]) => swarm.lab.succeed("preview", ...args);

/** Runs `up` under load. @param closed the number of machines that may lose requests */
async function update(code: 0 | 1, closed = 0, rate = 10) {
  let output = "";
  const results = await swarm.load(
    async () => {
      const outcome = await swarm.lab.pulumi("up", "--yes", "--skip-preview");
      expect(outcome).toEqual({ code, output: outcome.output });
      ({ output } = outcome);
    },
    swarm.machines,
    { rate },
  );
  const diagnostics = output.slice(output.indexOf("Diagnostics:")).split("Outputs:")[0];
  const title = expect.getState().currentTestName;
  console.log([title, diagnostics, ...results.map(formatLoadResult)].join("\n"));
  const failing = results.filter(({ lost }) => lost.length > 0);
  expect(failing.slice(closed).map(({ lost }) => lost)).toEqual([]);
  const outages = failing.map(findOutageWindow).sort((a, b) => a.from - b.from);
  outages.slice(1).forEach(({ from }, i) => expect(from).toBeGreaterThan(outages[i].until));
  return diagnostics;
}

const expectVersion = (version: string, nodes = ["s1", "s2"]) =>
  expectServed(swarm.machines, version, nodes);

async function readImage(node: string) {
  const { Spec } = (await swarm.manager
    .getService(swarm.service(node))
    .inspect()) as Docker.Service;
  return (Spec!.TaskTemplate as Docker.ContainerTaskSpec).ContainerSpec!.Image;
}

async function listWantedTasks(name: string) {
  const filters = { service: [swarm.service(name)], "desired-state": ["running"] };
  const tasks = await swarm.manager.listTasks({ filters });
  return tasks as { Status: { State: string } }[];
}

/** Signals an update as soon as the check passes, and removes its lock. */
async function interrupt(lab: LabCheckout, signal: NodeJS.Signals, check: () => Promise<void>) {
  const child = lab.startUpdate();
  const closed = once(child, "close");
  await eventually(check).finally(() => process.kill(-child.pid!, signal));
  await closed;
  if (signal === "SIGKILL") expect(await lab.run("repair")).toMatchObject({ code: 0 });
}

test("the upgrade from 0.4.0 restarts only the balancers, one after the other, as previewed", async () => {
  const tasks = await swarm.readTasks();
  expect(await preview()).toMatch(/warning: Replaces the balancer\.\n.*one after the other/);
  await update(0, 3);
  expect(await swarm.readTasks()).toEqual(tasks);
  await preview("--expect-no-changes");
});

describe("with two nodes,", () => {
  beforeEach(async () => {
    writeVersion("1");
    setRule();
    await swarm.lab.configure("readyTimeout", 60);
    await swarm.lab.up();
  });

  test("a crashing release is undone each time, its log stays readable, and its revert replaces nothing", async () => {
    writeVersion("2", CRASH);
    await whileRunning(swarm.lab, ["live", "--port", "0"], /http:\S+/, async ([url]) => {
      for (let attempt = 0; attempt < 2; attempt++) {
        expect(await update(1)).toMatch(/s1 keeps crashing[^]*bad setting\n.*serves again on s1/);
        await expectVersion("1");
      }
      expect((await fetch(url)).status).toBe(200);
    });
    expect((await swarm.command("logs", "s1")).output).toContain("bad setting");
    expect(await preview()).toContain("Replaces s1 and s2");
    const tasks = await swarm.readTasks();
    writeVersion("1");
    expect(await update(0)).not.toContain("replaced s");
    expect(await swarm.readTasks()).toEqual(tasks);
    await preview("--expect-no-changes");
  });

  test("a release that returns 500 only on the second node is undone on both", async () => {
    writeVersion("2", `if [ $HOSTNAME = s2 ]; then ${ERRORS}; fi`);
    await swarm.lab.configure("readyTimeout", 20);
    // A balancer that moved a healthy server to the new task would send it requests for only a moment.
    const output = await update(1, 0, 40);
    expect(output).toMatch(/s2 \(has not passed[^]*no database[^]*again on s2[^]*again on s1/);
    await expectVersion("1");
  });

  test("a wrong secret is undone, and can be reverted", async () => {
    await setSecret(swarm.lab, "wrong");
    const output = await update(1).finally(() => setSecret(swarm.lab, "right"));
    expect(output).toMatch(/access denied\n.*serves again on s1/);
    await update(0);
    await expectVersion("1");
    expect(await swarm.manager.listSecrets()).toHaveLength(4);
  });

  test("a rule with which HAProxy does not start reaches one machine, and can be reverted", async () => {
    setRule("bind 192.0.2.1:81");
    expect(await update(1, 1)).toMatch(/balancer was rolled back[^]*cannot bind socket/);
    setRule();
    await update(0, 3);
    expect(await swarm.manager.listConfigs()).toHaveLength(1);
  });

  test.each(["SIGINT", "SIGKILL"] as const)(
    "after %s, the next up undoes a broken release",
    async (signal) => {
      const image = await readImage("s2");
      writeVersion("2", `if [ $HOSTNAME = s2 ]; then sleep 3; ${CRASH}; fi`);
      await interrupt(swarm.lab, signal, async () => expect(await readImage("s2")).not.toBe(image));
      expect(await update(1)).toMatch(/again on s2[^]*again on s1/);
      await expectVersion("1");
    },
  );

  test("the health check spares a balancer that is stalled and has no nodes", async () => {
    const findBalancer = () => findTask(swarm.machines[0], swarm.service("ha"));
    const balancer = (await findBalancer())!;
    const stall = (signal: string) =>
      swarm.lab.shell(
        `docker exec ${balancer.id} sh -c 'kill -${signal} $(grep -lx haproxy /proc/[0-9]*/comm | cut -d/ -f3)'`,
      );
    for (const node of ["s1", "s2"]) await swarm.manager.getService(swarm.service(node)).remove();
    await eventually(async () => expect((await fetch(swarm.machines[0].url)).status).toBe(503));
    expect(await stall("STOP")).toMatchObject({ code: 0 });
    const since = Date.now();
    await eventually(async () => {
      const { Log } = (await balancer.inspect()).State.Health!;
      const later = Log.filter(({ Start }) => Date.parse(Start) > since);
      expect(later.map(({ ExitCode }) => ExitCode)).toEqual([0, 0, 0, 0, 0]);
    }).finally(() => stall("CONT"));
    await swarm.lab.succeed("up", "--yes", "--skip-preview", "--refresh");
    expect((await findBalancer())!.id).toBe(balancer.id);
  });

  test("a typo that 0.4.0 has deployed is fixed together with a new version, with one worker", async () => {
    // That release needs a site of its own.
    await swarm.lab.succeed("destroy", "--yes", "--skip-preview");
    const released = asReleased(swarm.lab, "12d61bff");
    await released.up();
    setRule("http-response set-haeder x-rule 1");
    await interrupt(released, "SIGINT", async () => {
      for (const { url } of swarm.machines) await expect(fetch(url)).rejects.toThrow();
    });
    expect((await swarm.command("status")).output).not.toMatch(/^ha-\S+ +serving/m);
    setRule();
    writeVersion("3");
    await swarm.lab.succeed("up", "--yes", "--skip-preview", "--parallel", "1");
    await expectVersion("3");
    await preview("--expect-no-changes");
  });
});

test("with one node and a HEALTHCHECK, a good and a crashing release lose no request", async () => {
  await swarm.scale(1);
  await swarm.lab.succeed("config", "set", "--path", "appEnv.TITLE", "new");
  expect(await preview()).toMatch(
    /Replaces s1\.\n +Interruption: unless the image has a HEALTHCHECK/,
  );
  writeVersion("4", "sleep 3", HEALTHCHECK);
  expect(await preview()).toContain("Replaces s1 in a rolling update. No interruption.");
  await update(0);
  writeVersion("5", CRASH, HEALTHCHECK);
  expect(await update(1)).toContain("bad setting");
  await expectVersion("4", ["s1"]);
});

describe("with a HEALTHCHECK, a release whose first container exits", () => {
  const up = () => swarm.lab.pulumi("up", "--yes", "--skip-preview");
  const listTasks = async () => {
    const tasks = swarm.machines.map((machine) => listRunning(machine, swarm.service("s1")));
    return (await Promise.all(tasks)).flat();
  };

  /** @returns a check that passes once it has killed the node's next container */
  async function prepareCrash() {
    const [old] = await listTasks();
    return async () => {
      await (await listTasks()).find(({ id }) => id !== old.id)!.kill();
    };
  }

  beforeEach(async () => {
    await swarm.lab.configure("readyTimeout", 20);
    writeVersion("4", "sleep 3", HEALTHCHECK);
    await swarm.scale(1);
    await eventually(async () => expect(await listTasks()).toHaveLength(1));
    writeVersion("5", "sleep 5", HEALTHCHECK);
  });

  test("is undone without a lost request, and passes when it is repeated", async () => {
    const crash = await prepareCrash();
    const [output] = await Promise.all([update(1), eventually(crash)]);
    expect(output).toMatch(/has not been replaced yet[^]*serves again/);
    await expectVersion("4", ["s1"]);
    await update(0);
    await expectVersion("5", ["s1"]);
  });

  test("can be reverted after a power failure of the deploying computer", async () => {
    const crash = await prepareCrash();
    const child = swarm.lab.startUpdate();
    const closed = once(child, "close");
    // A provider that outlives Pulumi undoes the release, so this kills the update's whole session.
    await eventually(crash).finally(() => execFileSync("pkill", ["-KILL", "-s", `${child.pid}`]));
    await closed;
    expect(await swarm.lab.run("repair")).toMatchObject({ code: 0 });
    await eventually(async () => {
      const tasks = await listWantedTasks("s1");
      expect(tasks).toMatchObject(Array(2).fill({ Status: { State: "running" } }));
    });
    writeVersion("4", "sleep 3", HEALTHCHECK);
    await update(0);
    await expectVersion("4", ["s1"]);
  });

  test("passes with stop-first", async () => {
    await swarm.lab.configure("updateOrder", "stop-first");
    const crash = await prepareCrash();
    const [outcome] = await Promise.all([up(), eventually(crash)]);
    await swarm.lab.succeed("config", "rm", "updateOrder");
    expect(outcome).toMatchObject({ code: 0 });
    await expectVersion("5", ["s1"]);
  });
});

test("up warns once about a health check that is only redirected", async () => {
  writeVersion(
    "6",
    String.raw`sed -i 's|200 OK|301 Moved\\r\\nlocation: https://localhost/|' /http.pl`,
  );
  const output = await swarm.lab.succeed("up", "--yes", "--skip-preview", "--diff");
  expect(output.match(/only redirected/g)).toHaveLength(1);
  expect((await swarm.command("status")).output).toContain("only redirected");
});

test("a renamed stack can be updated and destroyed", async () => {
  writeVersion("1");
  await swarm.lab.succeed("stack", "rename", "e2e-swarmrenamed");
  for (const command of ["up", "destroy"])
    await swarm.lab.succeed(command, "--yes", "--skip-preview");
  expect(await swarm.manager.listSecrets()).toEqual([]);
});

test("without a state, the manual's commands remove the site's services", async () => {
  const { lab, manager } = swarm;
  const stack = (await lab.succeed("stack", "--show-name")).trim();
  writeVersion("1");
  await lab.succeed("up", "--yes", "--skip-preview");
  await lab.succeed("stack", "rm", "--force", "--preserve-config", "--yes");
  const { output } = await lab.shell(`tools/pulumi/bin/scaling-lab status --stack ${stack}`);
  expect(output).toContain("restore the state");
  const commands = commandsIn("docs/swarm.md", "Without the state").join("\n");
  const result = await lab.shell(commands.replace("shop-ha", swarm.service("ha")));
  expect(result).toMatchObject({ code: 0 });
  expect([await manager.listServices(), await manager.listSecrets()]).toEqual([[], []]);
});

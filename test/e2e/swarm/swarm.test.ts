/** The lab on a Swarm of three machines. test/e2e/swarm/slow/swarmFaults.test.ts has its faults. */
import { runInContainer } from "../../../lib/engine/exec";
import { connectMachine } from "../../../workshop/machines/project";
import { findTask } from "../../support/engine/machines";
import { eventually, names } from "../../support/lab/observe";
import { SwarmLab } from "../../support/lab/swarmLab";

let swarm: SwarmLab;
beforeAll(async () => {
  swarm = await SwarmLab.create("e2e-swarm");
});
afterAll(() => swarm?.remove());

const preview = (...args: string[]) =>
  swarm.lab.succeed("preview", ...args, "--stack", swarm.lab.stack);

async function withoutLoss(work: () => Promise<unknown>): Promise<void> {
  const results = await swarm.load(work);
  expect(results.map(({ lost }) => lost)).toEqual([[], [], []]);
}

test("every balancer has the previewed haproxy.cfg and uses all nodes; refresh finds no change", async () => {
  await swarm.awaitAgreement();
  await preview("--expect-no-changes");
  await swarm.lab.succeed("refresh", "--yes", "--expect-no-changes", "--stack", swarm.lab.stack);
  await preview("--expect-no-changes");
  for (const { url } of swarm.machines) {
    const responses = await Promise.all(
      Array.from({ length: 8 }, async () => (await (await fetch(url)).json()) as { tag: string }),
    );
    expect([...new Set(responses.map(({ tag }) => tag))].sort()).toEqual(names(2));
  }
});

test("the stats page needs the password on every engine, and the admin CLI is not published", async () => {
  for (const { statsUrl } of swarm.machines) {
    expect((await fetch(statsUrl)).status).toBe(401);
    const authorization = `Basic ${Buffer.from("admin:only for the test").toString("base64")}`;
    expect((await fetch(statsUrl, { headers: { authorization } })).status).toBe(200);
  }
  const { Endpoint } = (await swarm.manager.getService(swarm.service("ha")).inspect()) as {
    Endpoint: { Ports: { TargetPort: number }[] };
  };
  expect(Endpoint.Ports.map(({ TargetPort }) => TargetPort)).toEqual([80, 1936]);
});

test("services, containers and configs contain no secrets", async () => {
  const { manager, machines, lab } = swarm;
  const objects: unknown[] = await Promise.all([
    manager.listServices(),
    manager.listSecrets(),
    manager.listConfigs(),
    ...machines.map(async (machine) => {
      const engine = connectMachine(machine);
      const containers = await engine.listContainers({ all: true });
      return Promise.all(containers.map(({ Id }) => engine.getContainer(Id).inspect()));
    }),
  ]);
  const balancer = (await findTask(machines[0], swarm.service("ha")))!;
  const key = (await runInContainer(balancer, ["cat", "/etc/serf/key"], { user: "root" })).stdout;
  expect(key).toMatch(/^[\w+/]{43}=$/);
  const configs = (await manager.listConfigs()) as { Spec: { Data: string } }[];
  const decoded = configs.map(({ Spec }) => Buffer.from(Spec.Data, "base64").toString());
  const text = JSON.stringify(objects) + decoded.join();
  for (const secret of [key, "only for the test", String(lab.config.registryPassword), "$2b$"]) {
    expect(text.includes(secret)).toBe(false);
  }
  for (const user of ["haproxy", "_serf", "nobody"]) {
    const result = await runInContainer(balancer, ["cat", "/etc/serf/key"], { user });
    expect(result).toMatchObject({ exitCode: 1, stdout: "" });
  }
});

test("scaling 2 → 3 → 2 loses no request and does not restart the other nodes", async () => {
  const before = await swarm.readTasks();
  await swarm.lab.configure("nodeCount", 3);
  const shown = await preview("--diff");
  expect(shown.match(/^ *\+ +server s3 s3:3000 .*$/gm)).toHaveLength(1);
  expect(shown.match(/^ *\+ lab:index:SwarmService: \(create\)$/gm)).toHaveLength(1);
  expect(shown).toMatch(/\+ 1 to create\n\s+~ 1 to update\n\s+2 changes\./);
  await withoutLoss(() => swarm.scale(3));
  await swarm.awaitAgreement();
  const tasks = await swarm.readTasks();
  expect(tasks).toMatchObject(before);
  const spread = swarm.machines.map(
    ({ name }) => Object.values(tasks).filter((task) => task.startsWith(`${name} `)).length,
  );
  expect(spread.sort()).toEqual([1, 1, 1]);
  await withoutLoss(() => swarm.scale(2));
  await swarm.awaitAgreement();
  expect(await swarm.readTasks()).toEqual(before);
});

test("a new version replaces all nodes, and no request is lost", async () => {
  const before = await swarm.readTasks();
  swarm.lab.edit("images/webapp/Dockerfile", /$/, "LABEL rolled=1\n");
  await withoutLoss(() => swarm.lab.up());
  await swarm.awaitAgreement();
  const after = await swarm.readTasks();
  for (const name of names(2)) expect(after[name]).not.toBe(before[name]);
});

test("a typo in haproxy.cfg is refused before any change, with its file and line", async () => {
  const { lab, manager } = swarm;
  const configs = await manager.listConfigs();
  const undo = lab.edit("lib/haproxy/haproxy.cfg.hbs", "  balance ", "  balanse ");
  const { code, output } = await lab.pulumi("up", "--yes", "--skip-preview").finally(undo);
  expect(output).toMatch(/nothing was changed[^]*haproxy\.cfg\.hbs\D+\d+.*balanse/);
  expect(code).not.toBe(0);
  expect(await manager.listConfigs()).toEqual(configs);
});

test("a crashing release is undone, shows its log once, and loses no request", async () => {
  const { lab } = swarm;
  const readVersions = async () =>
    (await swarm.command("status")).output.match(/^s\d +serving +\w+/gm);
  const before = await readVersions();
  const crash = 'ENTRYPOINT ["sh", "-c", "echo bad setting; exit 1"]\n';
  const undo = lab.edit("images/webapp/Dockerfile", /$/, crash);
  await withoutLoss(async () => {
    const { code, output } = await lab.pulumi("up", "--yes", "--skip-preview").finally(undo);
    expect(output).toMatch(
      /s1 keeps crashing.*\n.*ends with:\n +bad setting\n.*serves again on s1/,
    );
    expect(code).not.toBe(0);
  });
  await swarm.awaitAgreement();
  expect(await readVersions()).toEqual(before);
});

test("destroy leaves nothing on any engine", async () => {
  const { lab, machines, manager } = swarm;
  await lab.succeed("destroy", "--yes", "--skip-preview", "--stack", lab.stack);
  expect(await manager.listServices()).toEqual([]);
  expect(await manager.listSecrets()).toEqual([]);
  expect(await manager.listConfigs()).toEqual([]);
  await eventually(async () => {
    for (const machine of machines) {
      expect(await connectMachine(machine).listContainers({ all: true })).toEqual([]);
    }
  });
  const networks = (await manager.listNetworks()).map(({ Name }) => Name);
  expect(networks).not.toContain(swarm.service("heig"));
});

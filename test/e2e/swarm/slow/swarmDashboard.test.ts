/** `status` and the dashboard during updates on a Swarm of three machines. */
import {
  Dashboard,
  expectHealthyUpdate,
  expectNoSecondUpdate,
  listSteps,
  terminalOf,
} from "../../../support/lab/dashboard";
import { SwarmLab } from "../../../support/lab/swarmLab";
import { underFewVisitors } from "../../../support/traffic/fewVisitors";

let swarm: SwarmLab;
let dashboard: Dashboard;
beforeAll(async () => {
  swarm = await SwarmLab.create("e2e-swarm-live");
  await swarm.awaitAgreement();
  dashboard = await Dashboard.open(terminalOf(swarm.lab));
});
afterAll(async () => {
  await dashboard?.close();
  await swarm?.remove();
});

const record = (update: () => Promise<unknown>) =>
  dashboard.recordWithVisitors(swarm.machines[0].url, 10, update);

test("scaling either way shows no problem", async () => {
  expectHealthyUpdate(await record(() => swarm.scale(3)));
  expectHealthyUpdate(await record(() => swarm.scale(2)));
});

test("a release shows no problem, and claims neither spare nodes nor a canary check", async () => {
  swarm.lab.edit("images/webapp/Dockerfile", /$/, "LABEL rolled=1\n");
  const recording = await record(() => swarm.lab.up());
  expectHealthyUpdate(recording);
  expect(listSteps(recording)).toContain("Replace the nodes");
  for (const { text } of recording.frames) expect(text).not.toMatch(/spare|canary/i);
});

test("a release is named by its commit, also after the command that `restart` names", async () => {
  swarm.lab.edit("images/webapp/Dockerfile", /$/, "LABEL committed=1\n");
  const commit = await swarm.lab.commit();
  await swarm.lab.up();
  const { code, output } = await swarm.command("restart");
  expect(code).toBe(1);
  const [command] = /docker service update .*/.exec(output)!;

  const { hostname, port } = new URL(swarm.machines[0].url);
  const before = await swarm.readTasks();
  const restart = ["s1", "s2"].map((name) => command.replace("NAME", swarm.service(name)));
  const { lost } = await underFewVisitors(
    Number(port || 80),
    async () => (await swarm.lab.shell(restart.join("; "))).output,
    { place: { host: hostname, headers: { host: hostname } } },
  );
  expect(lost).toEqual([]);
  const after = await swarm.readTasks();
  expect([after.s1 === before.s1, after.s2 === before.s2]).toEqual([false, false]);
  await swarm.awaitAgreement();
  expect((await dashboard.status()).output).toMatch(new RegExp(`^s2 +serving +${commit} `, "m"));
  await swarm.lab.succeed("preview", "--expect-no-changes");
});

test("a change of the balancers shows no problem", async () => {
  await swarm.lab.configure("serverTimeout", 45_000);
  const recording = await record(() => swarm.lab.up());
  expectHealthyUpdate(recording);
  expect(listSteps(recording)).toContain("Change the balancer");
});

test("a release that crashes is shown as rejected, with the version that serves", async () => {
  const [{ commit, version }] = dashboard.last.snapshot.nodes;
  const crash = 'ENTRYPOINT ["sh", "-c", "echo bad setting; exit 1"]\n';
  const undo = swarm.lab.edit("images/webapp/Dockerfile", /$/, crash);
  const recording = await record(() => swarm.lab.pulumi("up", "--yes", "--skip-preview")).finally(
    undo,
  );
  expect(recording.frames.filter(({ tone }) => tone === "good")).toEqual([]);
  for (const text of [recording.frames.at(-1)!.text, recording.statuses.at(-1)!.output]) {
    expect(text).toMatch(/The release was rejected[^]*s1 keeps crashing/);
    expect(text).not.toContain("bad setting");
    expect(text).toContain(
      `Serving now: s1 and s2 (${commit ? `commit ${commit}` : `image ${version}`}).`,
    );
  }
  expectNoSecondUpdate(recording);
});

/** New versions of the lab, whose nodes have a gossip agent. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { LabCheckout } from "../../../support/lab/checkout";
import { expectAgreement, ensureNodeCount } from "../../../support/lab/cluster";
import { LIGHT_LOAD, underLoad, underLoads } from "../../../support/traffic/load";
import { identity, names, portOf } from "../../../support/lab/observe";
import { APP_FILE, readGreetings, setGreeting } from "../../../support/lab/greeting";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-versions");
  await lab.scale(3);
});
afterAll(() => lab.remove());

const upArgs = () => ["up", "--yes", "--skip-preview", "--stack", lab.stack];

test("a new health path works, also if the nodes join the gossip cluster late", async () => {
  lab.edit("images/webapp/Dockerfile", /$/, "RUN sed -i '2i sleep 3' /etc/s6/serf/run\n");
  lab.config.healthPath = "/";
  await lab.configure("healthPath", "/");
  const { lost } = await underLoad(lab, async () => void (await lab.scale(2)), LIGHT_LOAD);
  expect(lost).toEqual([]);
  expect(await expectAgreement(lab)).toEqual(names(2));
});

test("with one node, the canary check rejects a bad version, and a good one loses no request", async () => {
  await ensureNodeCount(lab, 1);
  const untouched = await identity(lab, "s1");
  // Every fifth request fails.
  const broken =
    '    process.env.COUNT += "x";\n    if (process.env.COUNT!.length % 5 === 0) throw new Error("broken");\n';
  const repair = lab.edit(APP_FILE, /(?<=answerLate = async \(\) => {\n)/, broken);
  await underLoads([portOf(lab, "httpPort")], async () => {
    const { code, output } = await lab.pulumi(...upArgs());
    expect({ code, output }).toEqual({
      code: 1,
      output: expect.stringMatching(
        /error: the canary check failed: .*\n +GET \/: \d+ of \d+ requests returned 5xx, and 0 of [^]*No node was replaced\./,
      ) as string,
    });
  });
  expect(await identity(lab, "s1")).toEqual(untouched);
  expect(await expectAgreement(lab)).toEqual(names(1));

  repair();
  setGreeting(lab, "alone");
  const { lost } = await underLoad(lab, async () => {
    await lab.up();
  });
  expect(lost).toEqual([]);
  expect(await expectAgreement(lab)).toEqual(names(1));
  expect(await readGreetings(lab, names(1))).toEqual(["alone"]);
});

test("after a refresh while the nodes were stopped, the provider's replacements get a rollout", async () => {
  await ensureNodeCount(lab, 1);
  const before = await identity(lab, "s1");
  await lab.container("s1").stop();
  await lab.succeed("refresh", "--yes", "--skip-preview", "--stack", lab.stack);
  await lab.container("s1").start();
  expect(await expectAgreement(lab)).toEqual(names(1));
  const { lost } = await underLoad(lab, async () => {
    await lab.up();
  });
  expect(lost).toEqual([]);
  expect((await identity(lab, "s1")).Id).not.toBe(before.Id);
});

test("after an older state is restored, start loses no request and leaves nothing behind", async () => {
  await ensureNodeCount(lab, 1);
  const stack = ["--stack", lab.stack];
  const file = join(lab.folder, "older.json");
  writeFileSync(file, await lab.succeed("stack", "export", "--show-secrets", ...stack));
  setGreeting(lab, "newer");
  await lab.scale(2);
  await lab.succeed("stack", "import", "--file", file, ...stack);
  await lab.configure("nodeCount", 1);
  const { lost } = await underLoad(lab, async () => {
    expect(await lab.run("start")).toMatchObject({ code: 0 });
  });
  expect(lost).toEqual([]);
  expect(await expectAgreement(lab)).toEqual(names(1));
  expect(await readGreetings(lab, names(1))).toEqual(["newer"]);
  await lab.succeed("preview", "--expect-no-changes", ...stack);
  expect(await lab.leftovers()).toHaveLength(3 + names(1).length);
});

test("a changed base image replaces the nodes first, and then the balancer", async () => {
  await lab.scale(3);
  lab.edit("images/base/rootfs/etc/s6/.s6-svscan/finish", "exit 0", "# edited\nexit 0");
  const before = await identity(lab, "ha");
  const output = await lab.succeed(...upArgs());
  const done = [...output.matchAll(/Container (\w+) created replacement/g)].map(([, name]) => name);
  expect(done.at(-1)).toBe("ha");
  expect([...done].sort()).toEqual(["ha", "s1", "s2", "s3"]);
  expect((await identity(lab, "ha")).Id).not.toBe(before.Id);
  expect(await expectAgreement(lab)).toEqual(names(3));
});

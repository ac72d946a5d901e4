/** Mistakes in the balancer's files. slow/spareBalancerCases.test.ts has the setups that a spare balancer must not break. */
import { once } from "node:events";
import { createServer } from "node:net";
import { TEMPLATE } from "../../../lib/haproxy/templateLines";
import { LabCheckout } from "../../support/lab/checkout";
import { previewEdit, readIds } from "../../support/lab/editedLab";
import { APP_FILE, readGreetings, setGreeting } from "../../support/lab/greeting";
import { upWithOneWorker } from "../../support/lab/hangs";
import { configOnDisk, eventually, inContainer, portOf } from "../../support/lab/observe";
import {
  addBalancerArguments,
  addFrontendLine,
  addServerOptions,
  ANNOUNCED,
  countSpares,
  expectNoSpareLeft,
  expectRefusal,
  HAPROXY_SCRIPT,
  REFUSED,
  setWrongPort,
  tryUp,
} from "../../support/lab/spareBalancer";
import { LIGHT_LOAD, underLoad } from "../../support/traffic/load";

const STACK = "e2e-spare-ha";

let lab: LabCheckout;
/** Reverts the edits of the current test. */
let undos: (() => void)[] = [];

beforeAll(async () => {
  lab = await LabCheckout.create(STACK);
  expect(await countSpares(lab.config.namePrefix, () => lab.scale(1))).toBe(0);
});
afterEach(() => {
  for (const undo of undos.reverse()) undo();
  undos = [];
});
afterAll(() => lab.remove());

test("a wrong port in the template is refused by a spare balancer that nobody can reach", async () => {
  undos.push(setWrongPort(lab));
  expect((await previewEdit(lab)).summary).toContain(ANNOUNCED);

  const observeSpare = async () => {
    await eventually(() => inContainer(lab, "ha-spare", "test", "-e", "/nodes/s1.yaml"));
    const spare = await lab.container("ha-spare").inspect();
    const files = await inContainer(lab, "ha-spare", "ls", "/etc/serf");
    return { spare, files, members: await inContainer(lab, "ha", "serf", "members") };
  };
  const [output, { files, members, spare }] = await Promise.all([
    expectRefusal(lab),
    observeSpare(),
  ]);
  expect(output).toMatch(/s1: [\d.]+:8080 refused the connection/);
  expect(files).not.toContain("key");
  expect(members.trim().split("\n")).toHaveLength(2);
  expect(spare.Mounts).toEqual([]);
  expect(spare.HostConfig.PortBindings).toEqual({});
  const [{ Aliases }] = Object.values(spare.NetworkSettings.Networks);
  expect(Aliases ?? []).not.toEqual(
    expect.arrayContaining([expect.stringMatching(/^(ha|members)$/)]),
  );
});

test("a server option that the nodes cannot speak is refused", async () => {
  undos.push(addServerOptions(lab, "ssl verify none"));
  expect(await expectRefusal(lab)).toContain("s1: SSL handshake failure");
});

test("a host port that another program uses is refused", async () => {
  const port = portOf(lab, "nodePorts") + 19;
  const holder = createServer().listen(port, "127.0.0.1");
  await once(holder, "listening");
  undos.push(() => holder.close());
  const added = `{ internal: 8080, external: ${port}, ip: "127.0.0.1" }`;
  undos.push(addBalancerArguments(lab, `ports: [...container.ports, ${added}]`));
  expect(await expectRefusal(lab)).toMatch(new RegExp(`${port}: bind: address already in use`));
});

test("a broken script in the image is refused with its error, also the second time", async () => {
  undos.push(lab.edit(HAPROXY_SCRIPT, "until", "<<<<<<< HEAD\n$&"));
  expect(await expectRefusal(lab)).toMatch(/\.\/run: \d+: Syntax error/);
  expect((await tryUp(lab)).output).toMatch(REFUSED);
});

test("a valid template passes with one worker, and loses no request", async () => {
  undos.push(addFrontendLine(lab, "http-response set-header x-course scaling"));
  const deploy = async () => {
    expect(await upWithOneWorker(lab)).not.toContain("warning");
  };
  const spares = await countSpares(lab.config.namePrefix, async () => {
    expect((await underLoad(lab, deploy, LIGHT_LOAD)).lost).toEqual([]);
  });
  expect(spares).toBe(1);
  expect(await configOnDisk(lab)).toContain("x-course");
  await expectNoSpareLeft(lab);
  // The following tests keep the line.
  undos = [];
});

test("scaling and a release start no spare balancer", async () => {
  await lab.configure("nodeCount", 2);
  setGreeting(lab, "second");
  expect((await previewEdit(lab)).summary).not.toContain(ANNOUNCED);
  expect(await countSpares(lab.config.namePrefix, () => lab.up())).toBe(0);
});

test("after a refusal that follows a release with a new health check, status is true and a correction deploys", async () => {
  setGreeting(lab, "third");
  lab.edit(APP_FILE, '"/health"', '"/healthz"');
  await lab.configure("healthPath", "/healthz");
  const undo = lab.edit(TEMPLATE, "uri {{health.path}}", "uri /healthy");
  const { output } = await tryUp(lab);
  expect(output).toMatch(REFUSED);
  expect(output).toContain("s1: GET /healthy returned 404");
  expect(output).toContain("s1 and s2 already got the new version.");
  expect(await readGreetings(lab, ["s1", "s2"])).toEqual(["third", "third"]);

  const status = (await lab.run("status")).output;
  expect(status).toContain("2 of 2 nodes serve.");
  expect(status).toContain("s1 is serving: its health check is off until an update succeeds.");
  expect(status).not.toContain("manually");

  undo();
  expect((await previewEdit(lab)).summary.join()).not.toContain("Restores");
  await lab.up();
  expect((await lab.run("status")).output).toContain("No problems. 2 of 2 nodes serve.");
});

test("a renamed network is refused without an alias, and stays with the alias that the error names", async () => {
  const before = await readIds(STACK);
  lab.edit("components/network.ts", '"heig"', '"school"');
  const preview = await lab.pulumi("preview", "--stack", STACK);
  expect(preview.code).not.toBe(0);
  expect(preview.output).not.toContain("Replaces the network");
  expect(await tryUp(lab)).toMatchObject({
    code: preview.code,
    output: expect.stringContaining("renamed without an alias") as string,
  });
  expect(await readIds(STACK)).toEqual(before);

  const [, aliases] = /set `(aliases: .*)`/.exec(preview.output)!;
  lab.edit("components/network.ts", "aliases: NETWORK_ALIASES", aliases);
  expect(await previewEdit(lab)).toMatchObject({ summary: [], containers: [] });
  await lab.up();
  expect(await readIds(STACK)).toEqual(before);
  expect((await lab.run("status")).output).toContain("No problems.");
});

/** Setups that a spare balancer must not break, and updates that end while it runs. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { BASE_IMAGE, hasImage } from "../../../../lib/engine/image";
import { heldTagOf } from "../../../../lib/engine/imageStore";
import { ROLE_LABEL, STACK_LABEL } from "../../../../lib/engine/labels";
import { TEMPLATE } from "../../../../lib/haproxy/templateLines";
import { SPARE_ROLE } from "../../../../resources/spareBalancer/isolate";
import { autoscaleTo } from "../../../support/lab/autoscaler";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import { previewEdit, readIds } from "../../../support/lab/editedLab";
import { APP_FILE, readGreetings, setGreeting } from "../../../support/lab/greeting";
import { configOnDisk, eventually, get, inContainer, portOf } from "../../../support/lab/observe";
import {
  addBalancerArguments,
  addFrontendLine,
  addServerOptions,
  ANNOUNCED,
  BALANCER_FILE,
  countSpares,
  expectNoSpareLeft,
  expectRefusal,
  HAPROXY_SCRIPT,
  setWrongPort,
  tryUp,
} from "../../../support/lab/spareBalancer";
import { listProcessTree } from "../../../support/manual/manualReader";

const STACK = "e2e-spare-cases";
const SERVER_FILE = "images/webapp/src/server.ts";

let lab: LabCheckout;

const expectToServe = async () => expect((await get(portOf(lab, "httpPort"))).status).toBe(200);
const countSparesOf = (work: () => Promise<unknown>) => countSpares(lab.config.namePrefix, work);

beforeEach(async () => {
  lab = await LabCheckout.create(STACK);
  await lab.scale(1);
});
afterEach(() => lab.remove());

describe("a failure only warns", () => {
  test("if a line writes to a mount that the user has added", async () => {
    const volume = `source: "${STACK}-shared", volumeOptions: { labels: identity.labels }`;
    addBalancerArguments(lab, `mounts: [{ type: "volume", target: "/var/tmp", ${volume} }]`);
    expect(await lab.up()).not.toContain("warning");
    lab.edit("lib/haproxy/parts/process.hbs", /^global/m, "$&\n  stats socket /var/tmp/x.sock");
    expect(await lab.up()).toContain("because a spare balancer cannot write to /var/tmp.");
    await inContainer(lab, "ha", "test", "-S", "/var/tmp/x.sock");
  });

  test("if a line names a file from `docker cp`, unless the update replaces the container", async () => {
    await inContainer(lab, "ha", "sh", "-c", "echo /secret >/etc/denied.list");
    addFrontendLine(lab, "http-request deny if { path -f /etc/denied.list }");
    expect(await lab.up()).toContain("because /etc/denied.list is only in the running container");
    expect((await get(portOf(lab, "httpPort"), "/secret")).status).toBe(403);

    await lab.configure("statsPort", portOf(lab, "nodePorts") + 19);
    expect(await expectRefusal(lab)).toContain("/etc/denied.list");
  });

  test("if the nodes accept only the balancer's address, unless HAProxy does not even start", async () => {
    const address = await lab.output<string>("balancerAddress");
    const hook = `app.addHook("onRequest", async ({ ip }, reply) => ip === "${address}" || reply.code(403).send());`;
    lab.edit(SERVER_FILE, "  const port =", `${hook}\n$&`);
    await lab.up();
    addFrontendLine(lab, "http-response set-header x-course scaling");
    expect(await lab.up()).toContain("because a copy of the running balancer fails too.");
    expect(await configOnDisk(lab)).toContain("x-course");

    lab.edit(HAPROXY_SCRIPT, "until", "# A harmless edit.\n$&");
    expect(await lab.up()).toContain("because a copy of the running balancer fails too.");

    lab.edit(HAPROXY_SCRIPT, "exec at-once", "exec at-onec");
    expect(await expectRefusal(lab)).toContain("at-onec: not found");
  });
});

test("lines that name the balancer, and a host port, deploy without a warning unless its address is taken", async () => {
  const address = await lab.output<string>("balancerAddress");
  const port = portOf(lab, "nodePorts") + 19;
  addFrontendLine(lab, `bind ${address}:8080,ha:8081,${STACK}-ha:8082`);
  const added = `{ internal: 8080, external: ${port}, ip: "127.0.0.1" }`;
  addBalancerArguments(lab, `ports: [...container.ports, ${added}]`);
  expect(await lab.up()).not.toContain("warning");
  expect((await get(port)).status).toBe(200);
  // The running balancer now holds that port.
  addFrontendLine(lab, "http-response set-header x-course scaling");
  expect(await lab.up()).not.toContain("warning");

  const holder = createServer().listen(port, "127.0.0.2");
  await once(holder, "listening");
  lab.edit(BALANCER_FILE, 'ip: "127.0.0.1"', 'ip: "127.0.0.2"');
  expect(await expectRefusal(lab).finally(() => holder.close())).toContain("already in use");
});

test("`wait` deploys with a Docker health check that asks Serf, but is refused with one that fails", async () => {
  const healthcheck = '{ tests: ["CMD", "serf", "members"], interval: "1s", retries: 60 }';
  addBalancerArguments(lab, `healthcheck: ${healthcheck}, wait: true, waitTimeout: 30`);
  expect(await lab.up()).not.toContain("warning");
  lab.edit(BALANCER_FILE, '"serf", "members"', '"false"');
  expect(await expectRefusal(lab)).toContain("waitTimeout");
});

test("a rule can rely on what a transform gives the balancer", async () => {
  const added =
    'hosts: [{ host: "legacy.internal", ip: "127.0.0.1" }], envs: [...props.envs, "PORT=81"]';
  const transform = `require("@pulumi/pulumi").runtime.registerStackTransformation(
    ({ name, props, opts }) => name === "ha" && props.envs ? { props: { ...props, ${added} }, opts } : undefined);`;
  lab.edit("index.ts", "  const state = await", `${transform}\n$&`);
  await lab.up();
  lab.edit(TEMPLATE, /$/, 'backend legacy\n  server old "legacy.internal:${PORT}"\n');
  expect(await lab.up()).not.toContain("warning");
});

test("a new balancer can rely on a file that a transform uploads", async () => {
  const upload = '{ file: "/etc/denied.list", content: "/secret", permissions: "0444" }';
  const transform = `require("@pulumi/pulumi").runtime.registerStackTransformation(({ name, props, opts }) =>
    name === "ha" && props.uploads ? { props: { ...props, uploads: [...props.uploads, ${upload}] }, opts } : undefined);`;
  lab.edit("index.ts", "  const state = await", `${transform}\n$&`);
  await lab.up();
  addFrontendLine(lab, "http-request deny if { path -f /etc/denied.list }");
  await lab.up();
  lab.edit(HAPROXY_SCRIPT, "until", "# A harmless edit.\n$&");
  expect(await lab.up()).not.toContain("warning");
  expect((await get(portOf(lab, "httpPort"), "/secret")).status).toBe(403);
});

test("with either image store, a new image is deployed where no spare balancer can start", async () => {
  writeFileSync(join(lab.folder, "images/ha/rootfs/etc/members.sh"), "serf members\n");
  await lab.up();
  const healthcheck = '{ tests: ["CMD", "sh", "/etc/members.sh"], interval: "1s", retries: 60 }';
  addBalancerArguments(lab, `healthcheck: ${healthcheck}, wait: true, waitTimeout: 10`);
  await lab.container("ha").stop();
  await lab.up();

  lab.edit(HAPROXY_SCRIPT, "until", "# A harmless edit.\n$&");
  expect(await lab.up()).toContain("because a copy of the running balancer fails too.");
  expect(await hasImage(engine, heldTagOf(`${STACK}-ha`))).toBe(false);
});

test("what the official provider refuses deletes no container, and an empty secret works", async () => {
  // With a writable mount, a failed spare balancer would only warn.
  const volume = `source: "${STACK}-shared", volumeOptions: { labels: identity.labels }`;
  const mount = `mounts: [{ type: "volume", target: "/var/tmp", ${volume} }]`;
  const before = await readIds(STACK);
  for (const [args, reason] of [
    ['uploads: [{ file: "/etc/blocked.lst", content: "" }]', "no content for /etc/blocked.lst"],
    ['networkMode: "none"', 'networkMode: got "none"'],
    ['networkMode: "host"', 'networkMode: got "host"'],
  ]) {
    const undo = addBalancerArguments(lab, `${args}, ${mount}`);
    expect((await tryUp(lab)).output).toContain(reason);
    undo();
    const undoNodes = lab.edit("components/webapp.ts", "    ...member,", `$&\n${args},`);
    expect((await tryUp(lab)).output).toContain(reason);
    undoNodes();
    expect(await readIds(STACK)).toEqual(before);
  }

  await lab.configureSecret("--path", "appSecrets.empty", "");
  await lab.up();
  expect(await inContainer(lab, "s1", "wc", "-c", "/run/secrets/empty")).toMatch(/^0 /);
  await lab.succeed("preview", "--expect-no-changes");
});

test("a killed spare balancer is not blamed on the change, and repair removes a leftover one", async () => {
  const undo = lab.edit(HAPROXY_SCRIPT, "until", "sleep 60\n$&");
  const update = tryUp(lab);
  await eventually(() => lab.container("ha-spare").kill());
  const { code, output } = await update;
  expect(output).toMatch(/spare balancer was stopped[^]*check it again: npx pulumi up/);
  expect(output).not.toContain("the change fails");
  expect(code).not.toBe(0);
  undo();

  // A kill between the creation and the start leaves such a container.
  const { Config } = await lab.container("ha").inspect();
  const Labels = { ...Config.Labels, [ROLE_LABEL]: SPARE_ROLE };
  await engine.createContainer({ name: `${STACK}-ha-spare`, Image: BASE_IMAGE, Labels });
  expect((await lab.run("repair")).output).toContain(`Removed ${STACK}-ha-spare`);
  await expectNoSpareLeft(lab);
  await expectToServe();
});

test("a second network deploys, but an invalid upload, a node's address and the wrong network are refused", async () => {
  await lab.configure("readyTimeout", 10);
  await lab.configure("drainTimeout", 5);
  const other = `${STACK}-other`;
  await engine.createNetwork({ Name: other, Labels: { [STACK_LABEL]: STACK } });
  const base = "buildMemberArgs(container, { image, network, identity, findings })";
  const page = '{ file: "/etc/403.http", content: "HTTP/1.0 403 Forbidden\\n\\n" }';
  addBalancerArguments(lab, `uploads: [...${base}.uploads, ${page}]`);
  addBalancerArguments(
    lab,
    `networksAdvanced: [{ name: "${other}" }, ...${base}.networksAdvanced]`,
  );
  expect(await lab.up()).not.toContain("warning");
  addFrontendLine(lab, "errorfile 403 /etc/403.http");
  expect(await lab.up()).not.toContain("warning");

  const { s1 } = await lab.output<{ s1: string }>("nodeAddresses");
  const siteNetwork = `...${base}.networksAdvanced`;
  for (const [from, to, cause] of [
    ["HTTP/1.0 403 ", "", "/etc/403.http"],
    [siteNetwork, `{ name: network.name, ipv4Address: "${s1}" }`, "Address already in use"],
    [siteNetwork, "", "s1: no connection"],
  ]) {
    const undo = lab.edit(BALANCER_FILE, from, to);
    expect(await expectRefusal(lab)).toContain(cause);
    undo();
  }
});

/** Port 3001 accepts HTTP/1.1 and HTTP/2, and port 3000 only HTTP/1.1. */
const BOTH_PROTOCOLS = `
import { createServer as createHttp1 } from "node:http";
import { createServer as createHttp2 } from "node:http2";
import { connect, createServer } from "node:net";
createHttp1((_, response) => response.end("1.1")).listen(3011);
createHttp2((_, response) => response.end("2")).listen(3012);
createServer((client) => {
  client.on("error", () => client.destroy()).once("data", (first) => {
    const server = connect(first.toString().startsWith("PRI ") ? 3012 : 3011, "127.0.0.1");
    server.on("error", () => client.destroy()).write(first);
    client.pipe(server).pipe(client);
  });
}).listen(3001);
`;

test("`proto h2` is refused until the application accepts it, and then also works with a check port that does not", async () => {
  const undo = addServerOptions(lab, "proto h2");
  expect(await expectRefusal(lab)).toContain("s1 serves now, but fails the health check there");
  undo();

  appendFileSync(join(lab.folder, SERVER_FILE), BOTH_PROTOCOLS);
  lab.edit(SERVER_FILE, "Number(process.env.PORT ?? 3000)", "3000");
  await lab.configure("appPort", 3001);
  await lab.up();
  for (const options of ["proto h2", "port 3000"]) {
    addServerOptions(lab, options);
    expect(await lab.up()).not.toContain("warning");
    // An added node gets its server through the Runtime API.
    await lab.scale(2);
    await lab.scale(1);
    expect((await get(portOf(lab, "httpPort"))).body).toBe("2");
  }
});

test("a dead HAProxy gets no spare balancer, and the error has its log", async () => {
  await lab.configure("readyTimeout", 10);
  const undo = lab.edit(HAPROXY_SCRIPT, "exec at-once", "exec at-onec");
  await lab.container("ha").stop();
  expect((await previewEdit(lab)).summary).not.toContain(ANNOUNCED);
  const { output } = await tryUp(lab);
  expect(output).toMatch(/The log of ha ends with:\n.*at-onec: not found/);
  expect(output).not.toContain("appPort");

  undo();
  expect((await previewEdit(lab)).summary).not.toContain(ANNOUNCED);
  expect(await countSparesOf(() => lab.up())).toBe(0);
  await expectToServe();
});

test("a revert that fails with the previous template deploys as the error advises", async () => {
  const undoPort = lab.edit(SERVER_FILE, "process.env.PORT ?? 3000", "8080");
  await lab.configure("appPort", 8080);
  await lab.configure("readyTimeout", 10);
  await lab.up();
  const undoTemplate = setWrongPort(lab);
  await lab.up();

  undoTemplate();
  undoPort();
  await lab.configure("appPort", 3000);
  const { output } = await tryUp(lab);
  expect(output).toContain(`ran with the previous haproxy.cfg, without your edit of ${TEMPLATE}.`);
  expect(output).toContain("deploy the edit alone first");
  await expectToServe();

  const undoAgain = lab.edit(SERVER_FILE, "process.env.PORT ?? 3000", "8080");
  await lab.configure("appPort", 8080);
  await lab.up();
  undoAgain();
  await lab.configure("appPort", 3000);
  await lab.up();
  await expectToServe();
});

test("reverting a release together with a refused template restores the previous version", async () => {
  const undos = [setGreeting(lab, "new"), setWrongPort(lab)];
  undos.push(lab.edit(APP_FILE, '"/health"', '"/healthz"'));
  await lab.configure("healthPath", "/healthz");
  expect((await tryUp(lab)).output).toContain("s1 already got the new version.");
  for (const undo of undos.reverse()) undo();
  await lab.configure("healthPath", "/health");
  await lab.up();
  expect(await readGreetings(lab, ["s1"])).toEqual(["world"]);
  expect((await lab.run("status")).output).toContain("No problems.");
});

test.each(["SIGINT", "SIGKILL"] as const)("%s leaves no spare balancer behind", async (signal) => {
  const undo = setWrongPort(lab);
  const update = lab.startUpdate();
  const exited = once(update, "exit");
  await eventually(() => inContainer(lab, "ha-spare", "test", "-e", "/nodes/s1.yaml"));
  expect((await lab.run("status")).output).not.toContain("ha-spare");
  // The provider would outlive a killed Pulumi, and remove the container itself.
  if (signal === "SIGKILL") spawnSync("kill", ["-KILL", ...listProcessTree(String(update.pid))]);
  else process.kill(-update.pid!, signal);
  await exited;
  await eventually(() => expectNoSpareLeft(lab));
  await expectToServe();

  undo();
  expect(await lab.run("start")).toMatchObject({ code: 0 });
});

test("the autoscaler starts no spare balancer, and deploys no edit of the rules", async () => {
  await lab.configure("nodeCapacity", 50);
  writeFileSync(join(lab.folder, "lines.cfg"), "backend\n  timeout queue 6s\n");
  await lab.configure("haproxyLines", "lines.cfg");
  await lab.up();
  const spares = await countSparesOf(async () => {
    expect(await autoscaleTo(lab, 2)).not.toContain("refused");
    await lab.container("s2").inspect();
    lab.edit("lines.cfg", "timeout queue 6s", "default-server ssl verify none");
    expect(await autoscaleTo(lab, 3)).toContain("an update would also change haproxy.cfg");
  });
  expect(spares).toBe(0);
  await expectToServe();
});

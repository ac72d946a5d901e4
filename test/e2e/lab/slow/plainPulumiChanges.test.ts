/** Changes and mistakes in the lab's program, with plain `pulumi`. No test may depend on the launcher. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import { expectAgreement } from "../../../support/lab/cluster";
import { LIGHT_LOAD, underLoad } from "../../../support/traffic/load";
import { configOnDisk, identity, listRespondingNodes, names } from "../../../support/lab/observe";
import { attempt, run } from "../../../support/lab/plainPulumi";

let lab: LabCheckout;

const up = (options = "") => run(lab, `pulumi up --skip-preview ${options}`);
const expectNoChanges = () => run(lab, "pulumi preview --expect-no-changes");
const imageName = (image: string) => `${lab.config.namePrefix}lab-${image}:${lab.stack}`;

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-changes");
  await lab.configure("centralLogs", "true");
  await run(lab, `pulumi stack select ${lab.stack}`);
  await up();
});
afterAll(() => lab.remove());

test("a resource at the top level of index.ts survives both `pulumi` and `npx pulumi`, and has its outputs", async () => {
  const name = `${lab.stack}-mine`;
  const restore = lab.edit(
    "index.ts",
    "/** Pulumi calls this function",
    `import * as docker from "@pulumi/docker";
const mine = new docker.Network("mine", { name: "${name}" });
const container = new docker.Container("mine", {
  image: "debian:trixie-slim", command: ["sleep", "600"], networksAdvanced: [{ name: mine.name }],
});
mine.scope.apply((scope) => console.log("scope", scope));
container.hostname.apply((hostname) => console.log("hostname", hostname));
container.networkDatas.apply(([{ ipPrefixLength }]) => console.log("prefix " + ipPrefixLength));
$&`,
  );
  try {
    const output = await lab.up();
    for (const line of [/scope local/, /hostname [0-9a-f]{12}/, /prefix \d+/]) {
      expect(output).toMatch(line);
    }
    const { Id } = await engine.getNetwork(name).inspect();
    await run(lab, "pulumi up");
    await lab.succeed("up", "--yes", "--stack", lab.stack);
    expect((await engine.getNetwork(name).inspect()).Id).toBe(Id);
  } finally {
    restore();
    await up();
  }
});

test("an error names the TypeScript file and its line", async () => {
  const restore = lab.edit(
    "components/network.ts",
    "    this.id =",
    '    throw new Error("broken");\n$&',
  );
  const lines = readFileSync(join(lab.folder, "components/network.ts"), "utf8").split("\n");
  const line = lines.findIndex((text) => text.includes("broken")) + 1;
  const { output } = await attempt(lab, "pulumi preview").finally(restore);
  expect(output).toMatch(new RegExp(`broken\n.*components/network\\.ts:${line}:`));
});

test.each([
  {
    name: "an invalid setting",
    file: "Pulumi.e2e-changes.yaml",
    from: "httpPort: ",
    to: "httpPort: 65536 # ",
    message: "httpPort: got 65536, expected a port from 1 to 65535",
  },
  {
    name: "a template that HAProxy rejects",
    file: "lib/haproxy/haproxy.cfg.hbs",
    from: "balance roundrobin",
    to: "balanc roundrobin",
    message:
      "from lib/haproxy/haproxy.cfg.hbs:LINE] : unknown keyword 'balanc' in 'backend' section; did you mean 'balance' maybe ?",
  },
  {
    name: "a type error in an image",
    file: "images/ha/src/nodesFolder.ts",
    from: "stringify(node)",
    to: "stringify(node.adress)",
    message:
      "images/ha/src/nodesFolder.ts(LINE,76): error TS2551: Property 'adress' does not exist on type 'ProxyNode'",
  },
])("$name changes nothing, and the error says where it is", async ({ file, from, to, message }) => {
  const observe = () =>
    Promise.all([configOnDisk(lab), ...["ha", "s1", "s2"].map((name) => identity(lab, name))]);
  const before = await observe();
  const lines = readFileSync(join(lab.folder, file), "utf8").split("\n");
  const line = lines.findIndex((text) => text.includes(from)) + 1;
  const restore = lab.edit(file, from, to);
  const { code, output } = await attempt(lab, "pulumi up --skip-preview").finally(restore);
  expect(output).toContain(message.replace("LINE", String(line)));
  expect(output).not.toMatch(/^ +at |unhandled/m);
  expect(code).not.toBe(0);
  expect(await observe()).toEqual(before);
  await expectNoChanges();
});

test("a syntax error in a file that loads late stops the update before it removes a node", async () => {
  const s2 = await identity(lab, "s2");
  const restore = lab.edit("resources/outcome.ts", "export function", "export function function");
  await lab.configure("nodeCount", 1);
  const { code, output } = await attempt(lab, "pulumi up --skip-preview").finally(restore);
  await lab.configure("nodeCount", 2);
  expect(await identity(lab, "s2")).toEqual(s2);
  expect(output).toMatch(/resources\/outcome\.ts:\d+/);
  expect(code).not.toBe(0);
});

test("removed containers and images are recreated as previewed, and the next preview is empty", async () => {
  const kept = await identity(lab, "s1");
  // The second round begins with a state that has already recorded a replacement.
  for (let round = 0; round < 2; round++) {
    await lab.container("s2").remove({ force: true });
    await engine.getImage(imageName("webapp")).remove();
    const preview = await run(lab, "pulumi preview");
    expect(preview).toMatch(/Container +s2 +replace/);
    expect(preview).toContain("s2 is missing and will be recreated.");
    await up();
    expect(await listRespondingNodes(lab, 2)).toEqual(names(2));
    await expectNoChanges();
  }
  expect(await identity(lab, "s1")).toEqual(kept);
});

test("stop-first restores the nodes after a broken version, and replaces them with a good one", async () => {
  await lab.configure("updateOrder", "stop-first");
  await lab.configure("rollingSteps", 2);
  const { Id } = await lab.container("s1").inspect();
  const failAndRepair = async () => {
    const repair = lab.edit("images/webapp/rootfs/etc/s6/app/run", "\n", "\nexit 1\n");
    await lab.configure("readyTimeout", 10);
    const { code } = await attempt(lab, "pulumi up --skip-preview").finally(repair);
    expect(code).not.toBe(0);
    expect(await lab.container("s1").inspect()).toMatchObject({ Id, State: { Running: true } });
    await lab.configure("readyTimeout", 60);
    lab.edit("images/webapp/src/app.ts", /hello: "\w+"/, 'hello: "again"');
    await up();
  };
  const { lost } = await underLoad(lab, failAndRepair, LIGHT_LOAD);
  expect(lost).toEqual([]);
  expect((await lab.container("s1").inspect()).Id).not.toBe(Id);
  expect(await expectAgreement(lab)).toEqual(names(2));
  expect((await lab.leftovers()).filter((name) => name.endsWith("-previous"))).toEqual([]);
  await expectNoChanges();
});

test("destroy also removes a container that the program declares in the lab's network", async () => {
  lab.edit("index.ts", "/** Pulumi calls", 'import { Container } from "@pulumi/docker";\n$&');
  lab.edit(
    "index.ts",
    "  const balancer =",
    `new Container("database", { image: "debian:trixie-slim", command: ["sleep", "600"], networksAdvanced: [{ name: network.name }] });\n$&`,
  );
  await run(lab, `pulumi up --skip-preview\npulumi destroy --skip-preview`);
  // The collected logs stay.
  expect(await lab.leftovers()).toEqual([expect.stringContaining("heig-logs")]);
});

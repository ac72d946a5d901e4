import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { STACK_LABEL } from "../../../lib/engine/labels";
import { LabCheckout, engine } from "../../support/lab/checkout";
import {
  configOnDisk,
  listRespondingNodes,
  identity,
  renderPreviewedConfig,
} from "../../support/lab/observe";

const MEMBERS = ["ha", "s1", "s2"];

let lab: LabCheckout;
/** The lab before the tests. Invalid input must not change it. */
let before: Awaited<ReturnType<typeof observe>>;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-input");
  await lab.up();
  before = await observe();
});
afterAll(() => lab.remove());

async function observe() {
  const listed = await engine.listContainers({
    all: true,
    filters: { label: [`${STACK_LABEL}=${lab.stack}`] },
  });
  return {
    names: listed.flatMap(({ Names }) => Names).sort(),
    containers: await Promise.all(MEMBERS.map((name) => identity(lab, name))),
    config: await configOnDisk(lab),
    state: await readState(),
  };
}

/** The Pulumi state without the parts that change in every run. */
async function readState(): Promise<unknown> {
  const args = ["stack", "export", "--show-secrets", "--stack", lab.stack];
  const { deployment } = JSON.parse(await lab.succeed(...args)) as {
    deployment: { resources: { urn: string }[] };
  };
  // Pulumi lists the providers that a run has started first.
  const resources = deployment.resources.toSorted((a, b) => a.urn.localeCompare(b.urn));
  return { ...deployment, resources, manifest: undefined };
}

/** Runs an update that must be refused. Returns the lines of its error message. */
async function refusedUpdate(dockerHost?: string): Promise<string[]> {
  const refused = Object.create(lab, { host: { value: { engine, dockerHost } } }) as LabCheckout;
  const args = ["up", "--yes", "--skip-preview", "--stack", lab.stack];
  const { code, output } = await refused.pulumi(...args);
  expect(code).not.toBe(0);
  expect(output).not.toMatch(/^ +at |Error:|unhandled/m);
  expect(output).toMatch(/Resources:\n {4}1 unchanged\n {4}1 errored\n/);
  const [, problems] = output.split("    error: nothing was changed, because\n");
  return problems
    .split("\n\n")[0]
    .split("\n")
    .map((line) => line.replace(/^ {6}/, ""));
}

async function expectUntouched(): Promise<void> {
  expect(await observe()).toEqual(before);
  expect(await listRespondingNodes(lab, 2)).toEqual(["s1", "s2"]);
}

test("one error message lists all invalid values", async () => {
  const settings = join(lab.folder, `Pulumi.${lab.stack}.yaml`);
  const original = readFileSync(settings);
  await lab.configure("nodeCount", 0);
  await lab.configure("httpPort", 65536);
  expect(await refusedUpdate()).toEqual([
    `nodeCount: got 0, expected a number of nodes that ${lab.config.subnet} holds, from 1 to 212`,
    "httpPort: got 65536, expected a port from 1 to 65535",
  ]);
  writeFileSync(settings, original);
  await expectUntouched();
});

test("up fails if the Docker engine is unreachable", async () => {
  expect(await refusedUpdate("unix:///nonexistent/docker.sock")).toEqual([
    "the Docker engine at unix:///nonexistent/docker.sock (DOCKER_HOST): connect ENOENT /nonexistent/docker.sock",
  ]);
  await expectUntouched();
});

test("a template that renders an invalid haproxy.cfg is refused", async () => {
  const template = "lib/haproxy/haproxy.cfg.hbs";
  const findBalanceLine = (text: string) =>
    text.slice(0, text.indexOf("balance roundrobin")).split("\n").length;
  const line = findBalanceLine(renderPreviewedConfig(lab, 2));
  const place = findBalanceLine(readFileSync(template, "utf8"));
  const undo = lab.edit(template, "balance roundrobin", "balanc roundrobin");
  const problems = await refusedUpdate();
  undo();
  expect(problems).toEqual([
    `${template}: haproxy -c rejects the rendered configuration`,
    `  parsing [haproxy.cfg:${line}, from ${template}:${place}] : unknown keyword 'balanc' in 'backend' section; did you mean 'balance' maybe ?`,
  ]);
  await expectUntouched();
});

test.each([
  ["index.ts", "const { app } = topology;", "$&\n  void plan.a.b;", "index.ts:LINE:15"],
  [
    "images/ha/src/nodesFolder.ts",
    "stringify(node)",
    "stringify(node.adress)",
    "images/ha/src/nodesFolder.ts(LINE,76): error TS2551: Property 'adress' does not exist on type 'ProxyNode'",
  ],
])("the error for a mistake in %s names the line", async (file, from, to, expected) => {
  const undo = lab.edit(file, from, to);
  const [before] = readFileSync(join(lab.folder, file), "utf8").split(/void plan.a.b|node.adress/);
  const { code, output } = await lab.pulumi("up", "--yes", "--stack", lab.stack);
  undo();
  expect({ code, output }).toMatchObject({ code: 1 });
  expect(output).toContain(expected.replace("LINE", String(before.split("\n").length)));
  await expectUntouched();
});

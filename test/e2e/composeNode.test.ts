/** Nodes of a compose file on the real engine, with the real Docker Compose, but without a site around them. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findFreeSubnet } from "../../lib/checks/freePlaces";
import type { ComposeModel, Service } from "../../lib/compose/model";
import { describeNode, describeWebService } from "../../lib/compose/nodeModel";
import { findBoth } from "../../lib/compose/unnamed";
import { connectDocker } from "../../lib/engine/connect";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { runInContainer } from "../../lib/engine/exec";
import { LAB_LABEL, PROJECT_LABEL } from "../../lib/engine/labels";
import { removeContainer } from "../../lib/engine/remove";
import { composeNode, type ComposeNode } from "../../plugins/lab/composeNode";
import type { Context } from "../../plugins/resourceType";
import { connectContainers } from "../../rollout/containers";
import type { Step } from "../../rollout/inputs";
import { cliPlugins } from "../../tools/setup/cliPlugins";
import { complete } from "../../tools/setup/step";

const SITE = "e2e-compose-node";
const STEP = { balancer: `${SITE}-ha`, __labId: SITE } as Step;
const IDLE = { image: "debian:trixie-slim", command: ["sleep", "infinity"], init: true };

const engine = connectDocker();
const s1 = engine.getContainer(`${SITE}-s1`);
const log = jest.fn<void, Parameters<Context["log"]>>();
const context = { log, signal: new AbortController().signal } as unknown as Context;
let folder: string;
let address: string;

const listContainers = () => engine.listContainers({ all: true, filters: { network: [SITE] } });

beforeAll(async () => {
  await complete(cliPlugins);
  const subnet = await findFreeSubnet(engine, "e2e-compose-node");
  address = subnet.replace(/0\/24$/, "11");
  await engine.createNetwork({ Name: SITE, IPAM: { Config: [{ Subnet: subnet }] } });
});
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), `${SITE}-`));
  log.mockClear();
});
afterEach(async () => {
  for (const { Id } of await listContainers()) await removeContainer(engine.getContainer(Id));
  rmSync(folder, { recursive: true });
});
afterAll(() => engine.getNetwork(SITE).remove());

/** The inputs of s1. Each of its files contains the version. */
function describeVersion(version: string, keys: Service = {}): ComposeNode {
  const web = { ...IDLE, secrets: [{ source: "token" }], configs: [{ source: "page" }], ...keys };
  const model: ComposeModel = {
    name: SITE,
    services: { web },
    secrets: { token: { environment: "TOKEN" } },
    configs: { page: { content: version } },
  };
  const config = { appEnv: { VERSION: version }, appSecrets: { database: version } };
  const common = describeWebService(model, "web", config, { TOKEN: version });
  const plan = { name: "s1", containerName: s1.id, address, role: "backend", ports: [] };
  const node = describeNode(common, plan as unknown as ContainerPlan, SITE);
  const labels = [LAB_LABEL, PROJECT_LABEL].map((label) => ({ label, value: SITE }));
  return { ...node, name: s1.id, labels, __service: "s1", __project: node.name, __folder: folder };
}

async function create(node: ComposeNode): Promise<string> {
  const created = await composeNode.apply!(node, context);
  return created!.id!;
}

/** Parks s1 and starts the next version in its place, as stop-first does. */
async function tryInPlace(container: ComposeNode, version: string) {
  const nodes = [{ name: "s1", address, hasAgent: false, container }];
  const containers = connectContainers(STEP, context, { nodes, versions: { s1: version } });
  await containers.park(["s1"]);
  await containers.surge();
  return containers;
}

async function readFiles(): Promise<string> {
  const files = ["/run/secrets/database", "/run/secrets/token", "/page"];
  const { stdout, stderr } = await runInContainer(s1, ["cat", ...files]);
  return stdout + stderr;
}

test("a node that is replaced in place has its secrets and configs, and so has the one that returns", async () => {
  await create(describeVersion("1"));
  for (const version of ["2", "3"]) {
    const containers = await tryInPlace(describeVersion(version), version);
    expect(await readFiles()).toBe(version.repeat(3));
    expect((await listContainers()).map(({ State }) => State)).toEqual(["running", "exited"]);
    await containers.discardParked(["s1"]);
    const [found] = await findBoth(SITE, "web", "s1");
    expect(found?.Names).toEqual([`/${s1.id}`]);
  }
  const containers = await tryInPlace(describeVersion("4"), "4");
  await containers.unpark(["s1"]);
  expect(await readFiles()).toBe("333");
});

test("a node replaces the container that an interrupted update has started in its place", async () => {
  await create(describeVersion("1"));
  const containers = await tryInPlace(describeVersion("2"), "2");
  await containers.discardParked(["s1"]);
  await create(describeVersion("3"));
  expect(await readFiles()).toBe("333");
  expect(await listContainers()).toHaveLength(1);
});

/** Nodes of a compose file on the real engine, with the real Docker Compose, but without a site around them. */
import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findFreeSubnet } from "../../../../lib/checks/freePorts";
import type { ComposeModel, Service } from "../../../../hosting/compose/model";
import {
  buildSingleNodeModel,
  buildSharedNodeModel,
  findHooks,
} from "../../../../hosting/compose/nodeModel";
import { runCompose } from "../../../../hosting/compose/run";
import { listNodes } from "../../../../hosting/compose/anonymousVolumes";
import { nodeOf } from "../../../../hosting/compose/containers";
import { connectDocker } from "../../../../lib/engine/connect";
import type { ContainerPlan } from "../../../../lib/engine/containerPlan";
import { runInContainer } from "../../../../lib/engine/exec";
import { LAB_LABEL, PROJECT_LABEL } from "../../../../lib/engine/labels";
import { removeContainer } from "../../../../lib/engine/remove";
import { composeNode, type ComposeNodeInputs } from "../../../../hosting/resources/composeNode";
import { composeStarter } from "../../../../hosting/resources/starter";
import { startStopped } from "../../../../rollout/resources/health/restart";
import type { Context } from "../../../../lib/provider/resourceType";
import { connectContainers } from "../../../../rollout/resources/containers";
import type { StepProperties } from "../../../../rollout/inputs";
import { connectOriginals } from "../../../../rollout/resources/originals";
import { cliPlugins } from "../../../../tools/setup/cliPlugins";
import { completeSetupStep } from "../../../../tools/setup/step";
import { requireFromMachine } from "../../../support/jest/needs";

const SITE = "e2e-compose-node";
const STEP = { balancer: `${SITE}-ha`, __labId: SITE } as StepProperties;
const IDLE = { image: "debian:trixie-slim", command: ["sleep", "infinity"], init: true };

const engine = connectDocker();
const s1 = engine.getContainer(`${SITE}-s1`);
const log = jest.fn<void, Parameters<Context["log"]>>();
const context = { log, signal: new AbortController().signal } as unknown as Context;
let folder: string;
let address: string;

const listContainers = () => engine.listContainers({ all: true, filters: { network: [SITE] } });

beforeAll(async () => {
  await completeSetupStep(cliPlugins);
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

/** The inputs of s1. Each of its secrets and configs contains the version. */
function buildNodeInputs(version: string, keys: Service = {}): ComposeNodeInputs {
  const web = { ...IDLE, secrets: [{ source: "token" }], configs: [{ source: "page" }], ...keys };
  const model: ComposeModel = {
    name: SITE,
    services: { web },
    secrets: { token: { environment: "TOKEN" } },
    configs: { page: { content: version } },
  };
  const config = { appEnv: { VERSION: version }, appSecrets: { database: version } };
  const common = buildSharedNodeModel(model, "web", config, { TOKEN: version });
  const plan = { name: "s1", containerName: s1.id, address, role: "backend", ports: [] };
  const node = buildSingleNodeModel(common, plan as unknown as ContainerPlan, SITE);
  const labels = [LAB_LABEL, PROJECT_LABEL].map((label) => ({ label, value: SITE }));
  return { ...node, name: s1.id, labels, __service: "s1", __project: node.name, __folder: folder };
}

async function create(node: ComposeNodeInputs): Promise<string> {
  const created = await composeNode.apply!(node, context);
  return created!.id!;
}

/** Parks s1 and starts the next version in its place, as stop-first does. */
async function replaceInPlace(container: ComposeNodeInputs) {
  const nodes = [{ name: "s1", address, hasAgent: false, container }];
  const containers = connectContainers(STEP, context, {
    nodes,
    starter: composeStarter,
  });
  await containers.park(["s1"]);
  await containers.surge();
  return containers;
}

async function readFiles(): Promise<string> {
  const files = ["/run/secrets/database", "/run/secrets/token", "/page"];
  const { stdout, stderr } = await runInContainer(s1, ["cat", ...files]);
  return stdout + stderr;
}

test("a node that is replaced in place has its secrets and configs, and so does a restored node", async () => {
  await create(buildNodeInputs("1"));
  for (const version of ["2", "3"]) {
    const containers = await replaceInPlace(buildNodeInputs(version));
    expect(await readFiles()).toBe(version.repeat(3));
    expect((await listContainers()).map(({ State }) => State)).toEqual(["running", "exited"]);
    await containers.discardParked(["s1"]);
    const [container] = (await listNodes(SITE)).filter((node) => nodeOf(node, SITE) === "s1");
    expect(container?.Names).toEqual([`/${s1.id}`]);
  }
  const containers = await replaceInPlace(buildNodeInputs("4"));
  await containers.unpark(["s1"]);
  expect(await readFiles()).toBe("333");
});

test("a node adopts the container in which its version was tried", async () => {
  const id = await create(buildNodeInputs("1"));
  const containers = await replaceInPlace(buildNodeInputs("2"));
  await containers.discardParked(["s1"]);
  const changes = await composeNode.diff!(buildNodeInputs("1"), buildNodeInputs("2"), id);
  expect(Object.keys(changes)).toContain("service.environment.VERSION");
  const { Id } = await s1.inspect();
  expect(await create(buildNodeInputs("2"))).toBe(Id);
  expect(await readFiles()).toBe("222");
  expect(await listContainers()).toHaveLength(1);
});

test("a container that Compose has never started does not start without its secrets", async () => {
  const services = { s1: { ...IDLE, container_name: s1.id, networks: { site: null } } };
  const model = { name: SITE, services, networks: { site: { name: SITE, external: true } } };
  await runCompose({ project: SITE, folder, model }, "create");
  await expect(connectContainers(STEP, context).start("s1")).rejects.toThrow("has never run");
});

// Without an explicit value, Docker Desktop gives a container only 1 s to stop.
test.each<[Service, number]>([
  [{}, 10],
  [{ stop_grace_period: "1s" }, 1],
])("a node with %j has an explicit stop timeout", async (keys, seconds) => {
  await create(buildNodeInputs("1", keys));
  expect((await s1.inspect()).Config).toHaveProperty("StopTimeout", seconds);
});

describe("hooks", () => {
  const FAILING = { command: ["sh", "-c", "echo no registry >&2; exit 3"] };

  /** Hooks that append a line to the file `calls`: "start" or "stop", the version, and the user that they run as. */
  function recordHooks(): Service {
    chmodSync(folder, 0o777);
    const record = (word: string) => ({
      command: ["sh", "-c", 'echo "$WORD $VERSION $(whoami)" >> calls'],
      user: "nobody",
      working_dir: "/test",
      environment: { WORD: word },
    });
    const volumes = [{ type: "bind", source: folder, target: "/test" }];
    return { volumes, post_start: [record("start")], pre_stop: [record("stop")] };
  }

  function expectCalls(...calls: string[]) {
    const lines = readFileSync(join(folder, "calls"), "utf8").trimEnd().split("\n");
    expect(lines).toEqual(calls.map((call) => `${call} nobody`));
  }

  test("run once at each start and stop of a node, also when the previous version is restored", async () => {
    const id = await create(buildNodeInputs("1", recordHooks()));
    const containers = await replaceInPlace(buildNodeInputs("2", recordHooks()));
    await containers.unpark(["s1"]);
    await s1.stop();
    await startStopped({ s1: id }, context);
    await composeNode.delete!(buildNodeInputs("1"), { ...context, id });
    expectCalls("start 1", "stop 1", "start 2", "stop 2", "start 1", "start 1", "stop 1");
  });

  test("run when a migration stops and restores an original container", async () => {
    const keys = recordHooks();
    const web = {
      ...IDLE,
      volumes: keys.volumes,
      environment: { VERSION: "0" },
      networks: { site: null },
    };
    const networks = { site: { name: SITE, external: true } };
    const model = { name: SITE, services: { web }, networks };
    await runCompose({ project: SITE, folder, model }, "up", "--detach");
    const originals = connectOriginals({ ...STEP, __hooks: findHooks(keys) }, context);
    await originals.stop([`${SITE}-web-1`]);
    await originals.restore([`${SITE}-web-1`]);
    expectCalls("stop 0", "start 0");
  });

  test("creating a node fails if its post_start hook fails", async () => {
    await expect(create(buildNodeInputs("1", { post_start: [FAILING] }))).rejects.toThrow(
      `the post_start hook of ${s1.id} failed: exit code 3: no registry`,
    );
  });

  test("a node stops with a warning if its pre_stop hook fails", async () => {
    const id = await create(buildNodeInputs("1", { pre_stop: [FAILING] }));
    await composeNode.delete!(buildNodeInputs("1"), { ...context, id });
    const warning = `the pre_stop hook of ${s1.id} failed: exit code 3: no registry`;
    expect(log).toHaveBeenCalledWith("warning", warning);
    expect(await listContainers()).toEqual([]);
  });
});

/** Whether the installed Docker Compose supports `pre_start`. Older versions reject a file with this key. */
function supportsPreStart(): boolean {
  const input = JSON.stringify({
    services: { web: { ...IDLE, pre_start: [{ command: ["true"] }] } },
  });
  return spawnSync("docker", ["compose", "-p", SITE, "-f", "-", "config"], { input }).status === 0;
}

if (requireFromMachine("pre-start", supportsPreStart())) {
  test("a failed pre_start leaves no container behind", async () => {
    const node = buildNodeInputs("1", { pre_start: [{ command: ["false"] }] });
    await expect(create(node)).rejects.toThrow("pre_start");
    await connectContainers(STEP, context).remove(["s1"]);
    expect(await listContainers()).toEqual([]);
  });
}

/** Updates the services of a small compose file with the real engine and the real Docker Compose, without a site. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findFreeSubnet } from "../../../../lib/checks/freePorts";
import { readCompose } from "../../../../hosting/compose/read";
import { nameRecord } from "../../../../hosting/compose/volumeRecord";
import { connectDocker } from "../../../../lib/engine/connect";
import { composeServices } from "../../../../hosting/resources/composeServices";
import type { ComposeServicesInputs } from "../../../../hosting/resources/servicesInputs";
import type { Context } from "../../../../lib/provider/resourceType";
import { cliPlugins } from "../../../../tools/setup/cliPlugins";
import { completeSetupStep } from "../../../../tools/setup/step";

const PROJECT = "e2e-services";
const NETWORK = `${PROJECT}_default`;
const RENAMED = `${PROJECT}-renamed`;
const NODE = `${PROJECT}-node`;
const DB = `${PROJECT}-db-1`;
const CACHE = `${PROJECT}-cache-1`;
const IMAGE = "debian:trixie-slim";
const IDLE = { image: IMAGE, command: ["sleep", "infinity"], stop_grace_period: "0s" };
const CHANGED = { labels: { owner: "shop" } };

type State = Parameters<NonNullable<typeof composeServices.apply>>[2];
const RECORD = nameRecord(PROJECT, "db.1");

let state: State;
let folder: string;
let warnings: string[];
/** The anonymous volume of the database. `docker compose down` keeps one that a container has inherited. */
let data: string | undefined;

const docker = (...words: string[]) =>
  execFileSync("docker", words, { cwd: folder, encoding: "utf8", stdio: "pipe" }).trim();
const inspect = (name: string) => connectDocker().getContainer(name).inspect();
const inspectNetwork = () => connectDocker().getNetwork(NETWORK).inspect();

/** Writes a file with a database in the default network, and a cache in another one. */
function write(network: object, overrides: object = {}): void {
  const services = {
    web: { ...IDLE, depends_on: ["db"] },
    db: { ...IDLE, volumes: ["/data"], networks: { default: { aliases: ["database"] } } },
    cache: { ...IDLE, networks: ["other"] },
    ...overrides,
  };
  const file = { name: PROJECT, services, networks: { default: network, other: {} } };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify(file));
}

/**
 * Applies the file as Pulumi does: the state changes only if the update succeeds.
 *
 * @param cancelAt the line of Compose's output at which the user presses Ctrl-C
 */
async function update(extraInputs: Partial<ComposeServicesInputs> = {}, cancelAt?: RegExp) {
  const { model } = readCompose({ folder });
  const { networks, services, volumes } = model;
  const inputs = {
    services,
    networks,
    volumes,
    images: {},
    __project: PROJECT,
    __folder: folder,
    __web: "web",
    __all: Object.keys(services),
    ...extraInputs,
  };
  const cancellation = new AbortController();
  const log: Context["log"] = (severity, message) => {
    if (severity === "warning") warnings.push(message);
    if (cancelAt?.test(message)) cancellation.abort(new Error("cancelled"));
  };
  const context = { log, name: "services", signal: cancellation.signal } as Context;
  context.onFailure = context.onExit = () => () => undefined;
  const outputs = await composeServices.apply!(inputs, context, state);
  state = { ...inputs, ...outputs! };
}

/** Expects that the database runs with its data, and that the database and the node resolve each other's names. */
function expectConnected(): void {
  expect(docker("exec", DB, "cat", "/data/rows")).toBe("kept");
  docker("exec", NODE, "getent", "hosts", "db", "database");
  docker("exec", DB, "getent", "hosts", "web");
  expect(docker("volume", "ls", "--quiet", `--filter=name=${PROJECT}`)).toBe(RECORD);
  expect(warnings).toEqual([]);
}

function removeAll(): void {
  spawnSync("docker", ["rm", "--force", NODE]);
  spawnSync("docker", ["compose", "--project-name", PROJECT, "down", "--volumes"], { cwd: "/" });
  spawnSync("docker", ["network", "rm", NETWORK, RENAMED]);
  spawnSync("docker", [
    "volume",
    "rm",
    `${PROJECT}-network-change`,
    RECORD,
    ...(data ? [data] : []),
  ]);
}

beforeAll(() => completeSetupStep(cliPlugins));
beforeEach(async () => {
  removeAll();
  folder = mkdtempSync(join(tmpdir(), "services-"));
  state = undefined;
  warnings = [];
  write({});
  await update();
  data = (await inspect(DB)).Mounts[0].Name;
  docker("exec", DB, "sh", "-c", "echo kept > /data/rows");
  const options = [`--name=${NODE}`, `--network=${NETWORK}`, "--network-alias=web"];
  docker("run", "--detach", ...options, IMAGE, ...IDLE.command);
});
afterEach(() => {
  jest.restoreAllMocks();
  removeAll();
  rmSync(folder, { recursive: true });
});

test("a changed network restarts only the services in it, and recreates no container", async () => {
  const [db, cache, node] = await Promise.all([DB, CACHE, NODE].map(inspect));
  const engine = connectDocker();
  const subnet = await findFreeSubnet(engine, "e2e-services");
  const moved = { ipam: { config: [{ subnet }] } };
  write(moved);
  await update();
  expect(await inspectNetwork()).toMatchObject({ IPAM: { Config: [{ Subnet: subnet }] } });
  expectConnected();
  expect((await inspect(DB)).Id).toBe(db.Id);
  expect((await inspect(DB)).State.StartedAt).not.toBe(db.State.StartedAt);
  expect((await inspect(CACHE)).State).toEqual(cache.State);
  expect((await inspect(NODE)).State).toEqual(node.State);

  // Neither the next update nor Compose itself finds another difference.
  const { Id } = await inspectNetwork();
  const { State } = await inspect(DB);
  write(moved, { web: { ...IDLE, environment: { VERSION: "2" } } });
  await update();
  expect((await inspect(DB)).State).toEqual(State);
  docker("compose", "up", "--detach", "db");
  expect((await inspectNetwork()).Id).toBe(Id);
  expectConnected();
});

test("the database runs after an update that fails or is cancelled", async () => {
  const { Id } = await inspect(DB);
  write({ driver: "bridge", ipam: { config: [{ subnet: "10.0.0.0/40" }] } });
  await expect(update()).rejects.toThrow("10.0.0.0/40");
  expectConnected();

  write(CHANGED);
  await expect(update({}, /Stopping/)).rejects.toThrow("cancelled");
  expectConnected();

  write(CHANGED, { cache: { image: `${PROJECT}-missing`, pull_policy: "never" } });
  await expect(update()).rejects.toThrow(`${PROJECT}-missing`);
  expectConnected();

  // The state still has the first network, and the engine the changed one.
  write({}, { web: { ...IDLE, environment: { VERSION: "2" } } });
  await update();
  expectConnected();
  expect((await inspect(DB)).Id).toBe(Id);
});

test("the next update connects the containers that a killed update has disconnected", async () => {
  const engine = connectDocker();
  const getNetwork = engine.getNetwork.bind(engine);
  // Simulates a kill: this update hangs forever after it has removed the network, so it never cleans up.
  await new Promise<void>((killed, failed) => {
    jest.spyOn(engine, "getNetwork").mockImplementation((name) => {
      const remove = async () => {
        await getNetwork(name).remove();
        await new Promise(() => killed());
      };
      return Object.assign(getNetwork(name), { remove });
    });
    write(CHANGED);
    update().then(() => failed(new Error("the update has not removed the network")), failed);
  });
  jest.restoreAllMocks();
  expect((await inspect(NODE)).NetworkSettings.Networks).toEqual({});
  await update({ stopped: ["db"] });
  expect(await inspectNetwork()).toMatchObject({ Labels: CHANGED.labels });
  expectConnected();
});

test("an update repairs what `docker compose up` leaves after a change of the network", async () => {
  const { Id } = await inspect(CACHE);
  write(CHANGED);
  // Since Compose 2.31, this command stops and disconnects the database, and then fails.
  spawnSync("docker", ["compose", "up", "--detach", "db"], { cwd: folder });
  await update();
  expectConnected();
  expect((await inspect(CACHE)).Id).toBe(Id);
});

test("a service's log is limited, unless the service has a logging key", async () => {
  const logging = { driver: "json-file", options: { "max-size": "1m" } };
  write({}, { cache: { ...IDLE, networks: ["other"], logging } });
  await update();
  const readLimit = (name: string) =>
    docker("inspect", '--format={{index .HostConfig.LogConfig.Config "max-size"}}', name);
  expect(readLimit(CACHE)).toBe("1m");
  // Only Docker's default driver gets the limit.
  if (docker("info", "--format={{.LoggingDriver}}") !== "json-file") return;
  expect(readLimit(DB)).toBe("10m");
});

test("the database moves to a renamed network with its aliases and its data", async () => {
  const { Id } = await inspect(CACHE);
  write({ name: RENAMED });
  await update();
  docker("network", "connect", "--alias=web", RENAMED, NODE);
  docker("network", "disconnect", NETWORK, NODE);
  expectConnected();
  expect((await inspect(CACHE)).Id).toBe(Id);
});

test.each([
  ["a renamed network", { name: RENAMED }, {}],
  ["a dropped alias", {}, { db: { ...IDLE, volumes: ["/data"] } }],
])("the old node still reaches the database after %s", async (_what, network, services) => {
  const readProject = () => ({
    model: readCompose({ folder }).model,
    roles: {},
    nodeServices: ["web"],
  });
  const previous = { ...readProject(), images: {} };
  write(network, services);
  await update({ __change: { previous, next: readProject() } });
  expectConnected();
});

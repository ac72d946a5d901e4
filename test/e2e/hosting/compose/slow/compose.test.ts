/** Runs the compose file in test/support/notes: a web service, a store with data, a migration and a worker. */
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findComposeFile, readCompose } from "../../../../../hosting/compose/read";
import { cliPlugins } from "../../../../../tools/setup/cliPlugins";
import { completeSetupStep } from "../../../../../tools/setup/step";
import { findFreeSubnet } from "../../../../../lib/checks/freePorts";
import { removeContainer } from "../../../../../lib/engine/remove";
import { spawnAsync } from "../../../../../lib/engine/spawnAsync";
import { addressAt } from "../../../../../lib/settings/subnet";
import { engine, LabCheckout, removeObjects } from "../../../../support/lab/checkout";
import { get, inContainer, portOf } from "../../../../support/lab/observe";

const PROJECT = "e2e-compose-notes";
const NEXT_PROJECT = "e2e-compose-next";
let lab: LabCheckout;
let firstOutput: string;
/** The current value of appProject. */
let project = PROJECT;
beforeAll(async () => {
  // This takes half a minute on a machine without the plugin.
  await completeSetupStep(cliPlugins);
  lab = await LabCheckout.create("e2e-compose");
  await lab.configure("app", "test/support/notes/compose.yaml");
  await lab.configure("appProject", PROJECT);
  firstOutput = await lab.up();
});
afterAll(() => lab.remove(PROJECT, NEXT_PROJECT));

const listServices = async () => {
  const label = [`com.docker.compose.project=${PROJECT}`];
  const containers = await engine.listContainers({ all: true, filters: { label } });
  return containers
    .map(({ Labels, State }) => `${Labels["com.docker.compose.service"]} ${State}`)
    .sort();
};

test("a compose file's services run next to the nodes, which inherit the web service's settings", async () => {
  expect(firstOutput).not.toContain("pass$word");
  expect(await listServices()).toEqual(["migration exited", "store running", "worker running"]);

  // The migration ran once, before the first node.
  const port = portOf(lab, "httpPort");
  expect(await get(port, "/lines")).toEqual({ status: 200, body: "migration\n" });
  const environment = JSON.parse((await get(port, "/environment")).body) as object;
  expect(environment).toMatchObject({
    PASSWORD: "pass$word that nobody guesses",
    LITERAL: "$HOME costs $5",
    RELEASE: "1",
  });

  const script =
    "id -u; hostname; pwd; ulimit -Hn; cat /run/secrets/key; " +
    "grep -c partner.example /etc/hosts; df -m /dev/shm | awk 'END { print $2 }'; touch /new 2>&1 | grep -o Read-only; " +
    "touch /uploads/file && grep CapBnd /proc/self/status";
  expect((await inContainer(lab, "s1", "sh", "-c", script)).split(/\s+/).filter(Boolean)).toEqual(
    `1234 notes /tmp 4096 a key that nobody guesses 1 32 Read-only CapBnd: ${"0".repeat(16)}`.split(
      " ",
    ),
  );
});

test("the site moves to another subnet, also if an earlier attempt has removed the balancer", async () => {
  const before = String(lab.config.subnet);
  const next = await findFreeSubnet(engine, "e2e-compose-next");
  for (const [subnet, prepare] of [
    [next, () => undefined],
    [before, () => removeContainer(lab.container("ha"))],
  ] as const) {
    await prepare();
    await lab.configure("subnet", subnet);
    expect(await lab.up()).toContain("subnet: this update interrupts the site");
    expect(await get(portOf(lab, "httpPort"), "/lines")).toMatchObject({ status: 200 });
    const { Networks } = (await lab.container("s2").inspect()).NetworkSettings;
    expect(Networks[`${lab.config.namePrefix}heig`].IPAddress).toBe(addressAt(subnet, 12));
  }
});

test("changing appProject removes all containers and networks of the old project", async () => {
  project = NEXT_PROJECT;
  await lab.configure("appProject", project);
  await lab.up();
  const filters = { label: [`com.docker.compose.project=${PROJECT}`] };
  expect(await engine.listContainers({ all: true, filters })).toEqual([]);
  expect(await engine.listNetworks({ filters })).toEqual([]);
});

test("if only the state is left, as after losing a server, start rebuilds and recreates the site", async () => {
  const filters = { label: [`com.docker.compose.project=${project}`] };
  const containers = await engine.listContainers({ all: true, filters });
  await Promise.all(containers.map(({ Id }) => removeContainer(engine.getContainer(Id))));
  await removeObjects(engine, lab.stack);
  for (const { Id } of await engine.listNetworks({ filters })) await engine.getNetwork(Id).remove();
  expect(await lab.run("start")).toMatchObject({ code: 0 });
  expect(await get(portOf(lab, "httpPort"), "/lines")).toMatchObject({ status: 200 });
});

test("a changed network keeps all containers, and their names still resolve", async () => {
  const filters = { network: [`${project}_default`] };
  const listIds = async () => (await engine.listContainers({ filters })).map(({ Id }) => Id).sort();
  const before = await listIds();
  const file = join(lab.folder, "test/support/notes/compose.yaml");
  appendFileSync(file, "networks: { default: { labels: { owner: notes } } }\n");
  const preview = () => lab.succeed("preview", "--stack", lab.stack);
  expect(await preview()).toMatch(/replaces it and restarts migration, store[^]*restarts worker/);
  await lab.up();
  const { Labels } = await engine.getNetwork(`${project}_default`).inspect();
  expect(Labels).toMatchObject({ owner: "notes" });
  expect(await listIds()).toEqual(before);
  await inContainer(lab, "s1", "getent", "hosts", "store", "web", "worker");
  expect(await preview()).not.toMatch(/to (update|replace)/);
});

test("`docker compose up` finds no difference in a service that the update has started", async () => {
  const folder = join(lab.folder, "test/support/notes");
  // The definition passes through Pulumi, which could drop its empty values.
  const archive = {
    image: "debian:trixie-slim",
    entrypoint: [],
    command: ["sh", "-c", "exec sleep $${FOREVER}"],
    environment: ["FOREVER=infinity", "EMPTY=", "UNSET"],
    volumes: ["./key.txt:/key:ro"],
    secrets: [{ source: "key", mode: 0o440 }],
    ulimits: { nofile: { soft: 2048, hard: 4096 } },
    stop_grace_period: "0s",
    logging: { driver: "json-file" },
  };
  writeFileSync(join(folder, "compose.override.yaml"), JSON.stringify({ services: { archive } }));
  await lab.up();
  const command = ["docker", "compose", "config", "--hash", "archive"];
  const { Config } = await engine.getContainer(`${project}-archive-1`).inspect();
  const expected = await spawnAsync(command, { cwd: folder });
  expect(`archive ${Config.Labels["com.docker.compose.config-hash"]}`).toBe(expected.trim());
});

test("compose and .env files may have a byte order mark, CRLF or UTF-16; tabs are an error", () => {
  const folder = mkdtempSync(join(tmpdir(), "forms-"));
  const read = (encode: (text: string) => string | Buffer) => {
    writeFileSync(join(folder, "compose.yaml"), encode("services:\n  web:\n    image: ${IMAGE}\n"));
    writeFileSync(join(folder, ".env"), "\uFEFFIMAGE=shop # ours\r\n");
    return readCompose({ folder }).model.services.web.image;
  };
  const windows = (text: string) => `\uFEFF${text.replaceAll("\n", "\r\n")}`;
  expect(read(windows)).toBe("shop");
  expect(read((text) => Buffer.from(`\uFEFF${text}`, "utf16le"))).toBe("shop");
  expect(() => read((text) => text.replaceAll("  ", "\t"))).toThrow(/compose\.yaml|line 2/);
  rmSync(folder, { recursive: true });
});

test("COMPOSE_FILE and PWD come from the project's folder, not from the user's shell", () => {
  const folder = mkdtempSync(join(tmpdir(), "choice-"));
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  write("compose.yaml", 'services: { web: { image: shop, volumes: ["${PWD}/data:/data"] } }');
  write("more.yaml", "services: { db: { image: store } }");
  write(".env", "COMPOSE_FILE=compose.yaml:more.yaml\n");
  const before = process.env.COMPOSE_FILE;
  process.env.COMPOSE_FILE = "other.yaml";
  try {
    const { model, warnings } = readCompose(findComposeFile(join(folder, "compose.yaml"))!);
    expect(Object.keys(model.services).sort()).toEqual(["db", "web"]);
    expect(model.services.web.volumes).toMatchObject([{ source: join(folder, "data") }]);
    expect(warnings).toEqual([expect.stringContaining("COMPOSE_FILE=other.yaml of your shell")]);
  } finally {
    if (before === undefined) delete process.env.COMPOSE_FILE;
    else process.env.COMPOSE_FILE = before;
    rmSync(folder, { recursive: true });
  }
});

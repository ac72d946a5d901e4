/** The usual layout of a Node.js project: the source folder is mounted, and an anonymous volume has the image's packages. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { scenario } from "../../../../support/jest/scenario";
import { engine, LabCheckout } from "../../../../support/lab/checkout";
import { get, identity, portOf } from "../../../../support/lab/observe";
import { removeByPrefix } from "../../../../support/projects/realSite";
import { asReleased } from "../../../../support/releases/release";
import { readScript } from "../../../../support/servers/perl";
import { underFewVisitors } from "../../../../support/traffic/fewVisitors";

let lab: LabCheckout;
const labs: LabCheckout[] = [];
afterAll(async () => {
  for (const created of labs) {
    // `clean` leaves a container of Docker Compose with the other anonymous volume.
    await removeByPrefix(created.stack);
    await created.remove();
  }
});

const write = (name: string, text: string) => writeFileSync(join(lab.folder, "app", name), text);
const readPage = async () => (await get(portOf(lab, "httpPort"))).body;

const SOURCE = [".:/app", "/app/node_modules"];
const WEB = { build: ".", init: true, restart: "unless-stopped", volumes: [...SOURCE, "/files"] };
const writeServices = (services: object) =>
  write("compose.yaml", JSON.stringify({ name: `${lab.stack}-app`, services }));

async function setUp(checkout: LabCheckout, web: object): Promise<void> {
  lab = checkout;
  labs.push(lab);
  mkdirSync(join(lab.folder, "app"));
  writeServices({ web });
  write("http.pl", readScript("http.pl"));
  await lab.configure("app", join(lab.folder, "app/compose.yaml"));
  await lab.configure("appPort", 8000);
  await lab.configure("nodeCount", 1);
}

/** The application exits unless it has the package that it needs. Its page names that package. */
function writeVersion(installed: string, needed = installed): void {
  const install = `RUN mkdir -p /app/node_modules && touch /app/node_modules/${installed}`;
  write("Dockerfile", `FROM debian:trixie-slim\n${install}\nCMD ["sh", "/app/start.sh"]`);
  write("start.sh", `ls /app/node_modules/${needed} && exec perl /app/http.pl ${needed}`);
}

async function readVolume(): Promise<string> {
  const { Mounts } = await lab.container("s1").inspect();
  return Mounts.find(({ Destination }) => Destination === "/app/node_modules")!.Name!;
}

async function expectRemoved(volume: string): Promise<void> {
  await expect(engine.getVolume(volume).inspect()).rejects.toMatchObject({ statusCode: 404 });
}

async function release(name: string): Promise<void> {
  writeVersion(name);
  expect((await underFewVisitors(portOf(lab, "httpPort"), () => lab.up())).lost).toEqual([]);
  expect(await readPage()).toBe(name);
  expect(await lab.shell(`docker exec ${lab.container("s1").id} cat /files/kept`)).toMatchObject({
    output: "data\n",
  });
}

scenario("a site with a volume at node_modules", (test) => {
  test.step("keeps its node in the upgrade from 0.5.0", async () => {
    await setUp(await LabCheckout.create("e2e-packages"), WEB);
    writeVersion("first");
    await asReleased(lab, "41b39924").up();
    await lab.shell(`docker exec ${lab.container("s1").id} sh -c 'echo data >/files/kept'`);
    const { Id } = await identity(lab, "s1");
    await lab.up();
    expect((await identity(lab, "s1")).Id).toBe(Id);
  });

  test.step("gets a new package with either order, and keeps its other volume", async () => {
    await release("second");
    const volume = await readVolume();
    await lab.configure("updateOrder", "start-first");
    await release("third");
    await expectRemoved(volume);
  });

  test.step("serves again once the files of a broken release are reverted", async () => {
    await lab.configure("updateOrder", "stop-first");
    await lab.configure("readyTimeout", 15);
    writeVersion("fourth", "misspelt");
    await expect(lab.up()).rejects.toThrow(/The site is down[^]*files that the node mounts/);
    writeVersion("third");
    await lab.up();
    expect(await readPage()).toBe("third");
  });

  test.step("gives a worker the new packages with the manual's commands", async () => {
    await lab.configure("appService", "web");
    writeServices({ web: WEB, worker: { ...WEB, command: "sleep infinity", volumes: SOURCE } });
    await lab.up();
    const listPackages = async () =>
      (await lab.shell("cd app; docker compose exec -T worker ls /app/node_modules")).output;
    await release("fifth");
    expect(await listPackages()).toBe("third\n");
    const removal = await lab.shell("cd app; echo y | docker compose rm --stop worker");
    expect(removal).toMatchObject({ code: 0 });
    await lab.succeed("up", "--refresh", "--yes", "--stack", lab.stack);
    expect(await listPackages()).toBe("fifth\n");
  });

  test.step("leaves no such volume after clean", async () => {
    const volume = await readVolume();
    expect(await lab.run("clean", "--yes")).toMatchObject({ code: 0 });
    await expectRemoved(volume);
  });
});

describe.each([
  ["0.5.0", "41b39924", () => LabCheckout.create("e2e-installs-old")],
  ["0.6.0", "723147b1", () => LabCheckout.create("e2e-installs6")],
])("from %s", (_version, commit, create) => {
  test("a container that installs its packages at its start keeps them", async () => {
    // The page names the release that has installed the packages.
    const install = "[ -e /app/node_modules/by ] || echo $$RELEASE >/app/node_modules/by";
    const command = ["sh", "-c", `${install}; exec perl /app/http.pl $$(cat /app/node_modules/by)`];
    const web = { image: "debian:trixie-slim", init: true, command, volumes: SOURCE };
    await setUp(await create(), { ...web, environment: { RELEASE: "first" } });
    await asReleased(lab, commit).up();
    const { Id } = await identity(lab, "s1");
    await lab.up();
    expect((await identity(lab, "s1")).Id).toBe(Id);

    for (const RELEASE of ["second", "third"]) {
      writeServices({ web: { ...web, environment: { RELEASE } } });
      expect((await underFewVisitors(portOf(lab, "httpPort"), () => lab.up())).lost).toEqual([]);
      expect(await readPage()).toBe("first");
    }
  });
});

test("a crash names the volume at another package folder, and the manual's way out works", async () => {
  const writePackage = (name: string, folder: string) => {
    const install = `RUN mkdir -p ${folder} && touch ${folder}/${name}`;
    const command = `CMD ls ${folder}/${name} && exec perl /app/http.pl ${name}`;
    write("Dockerfile", `FROM debian:trixie-slim\n${install}\nCOPY http.pl /app/\n${command}`);
  };
  await setUp(await LabCheckout.create("e2e-venv"), {
    ...WEB,
    volumes: [".:/app", "/app/.venv", "/app/uploads"],
  });
  writePackage("first", "/app/.venv");
  await lab.up();
  await lab.shell(`docker exec ${lab.container("s1").id} sh -c 'echo data >/app/uploads/kept'`);
  writePackage("second", "/app/.venv");
  await expect(lab.up()).rejects.toThrow("A possible cause is the anonymous volume at /app/.venv:");

  writeServices({ web: { ...WEB, volumes: ["/app/uploads"] } });
  await lab.up();
  expect(await readPage()).toBe("second");

  writeServices({ web: { ...WEB, volumes: [".:/app", "/app/uploads"] } });
  writePackage("third", "/opt/venv");
  await lab.up();
  expect(await readPage()).toBe("third");
  const kept = await lab.shell(`docker exec ${lab.container("s1").id} cat /app/uploads/kept`);
  expect(kept.output).toBe("data\n");
});

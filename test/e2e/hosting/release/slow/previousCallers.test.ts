/** Releases that change how nginx reaches the nodes. nginx gets its new configuration only after an accepted rollout. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { findFreeSubnet } from "../../../../../lib/checks/freePorts";
import { runInContainer } from "../../../../../lib/engine/exec";
import { spawnAsync } from "../../../../../lib/engine/spawnAsync";
import { buildProxies } from "../../../../support/engine/proxyImages";
import { scenario } from "../../../../support/jest/scenario";
import { engine, LabCheckout } from "../../../../support/lab/checkout";
import { previewEdit } from "../../../../support/lab/editedLab";
import { eventually, get, portOf } from "../../../../support/lab/observe";
import { tryUp } from "../../../../support/lab/spareBalancer";
import { readScript } from "../../../../support/servers/perl";
import { underLoads } from "../../../../support/traffic/load";

const STACK = "e2e-old-callers";
const PROJECT = `${STACK}-shop`;
const IMAGES = `${STACK}.test`;
const LOAD = { expectedStatuses: { GET: 200, POST: 200 }, postRate: 0, rate: 2 };

const FIRST = {
  version: "v1",
  crashes: false,
  port: 8000,
  apiPort: 8000,
  /** The service `files` crashes with any other page. */
  filesPage: "files",
  alias: "backend",
  proxyAliases: [] as string[],
  network: "default",
  labels: {},
  proxy: "proxy",
  /** A prebuilt image for the proxy. */
  proxyImage: "",
};
type Files = typeof FIRST;

let lab: LabCheckout;
let folder: string;
let removeImages: () => Promise<unknown>;
let subnet: string;
/** The files of the last accepted release. */
let released = FIRST;

const proxyPort = () => portOf(lab, "nodePorts") + 19;

function write(change: Partial<Files>): Files {
  const files = { ...released, ...change };
  const { alias, apiPort, crashes, labels, network, port, proxy, proxyImage, version } = files;
  const serve = (page: string, listened: number, aliases: string[]) => ({
    build: { context: ".", dockerfile: "app", args: { PAGE: page } },
    command: ["perl", "/server.pl", `--port=${listened}`, "{PAGE}"],
    expose: [listened],
    networks: { [network]: { aliases } },
  });
  const services = {
    web: { ...serve(version, port, [alias]), environment: { CRASH: crashes ? "1" : "" } },
    api: serve("api", apiPort, []),
    // Docker Compose runs this one. It has the application's Dockerfile, so it is a worker.
    files: {
      ...serve(files.filesPage, 8000, []),
      environment: { CRASH: files.filesPage === "files" ? "" : "1" },
      restart: "unless-stopped",
    },
    [proxy]: {
      ...(proxyImage ? { image: proxyImage } : { build: { context: ".", dockerfile: "proxy" } }),
      ports: [`127.0.0.1:${proxyPort()}:80`],
      depends_on: ["web", "api", "files"],
      networks: { [network]: { aliases: files.proxyAliases } },
      restart: "unless-stopped",
    },
  };
  // With fixed subnets, an address that nginx has cached never leads out of these networks.
  const half = subnet.replace(/0\/24$/, network === "default" ? "0/25" : "128/25");
  const networks = { [network]: { labels, ipam: { config: [{ subnet: half }] } } };
  writeFileSync(
    join(folder, "compose.yaml"),
    JSON.stringify({ name: PROJECT, services, networks }),
  );
  writeFileSync(
    join(folder, "site.conf"),
    `server { listen 80; location / { proxy_pass http://${alias}:${port}; }
      location /api { proxy_pass http://api:${apiPort}; } location /files { proxy_pass http://files:8000; } }`,
  );
  return files;
}

beforeAll(async () => {
  removeImages = await buildProxies(IMAGES, ["nginx"]);
  lab = await LabCheckout.create(STACK);
  subnet = await findFreeSubnet(engine, "e2e-old-callers-networks");
  folder = mkdtempSync(join(tmpdir(), "callers-"));
  const files = {
    "server.pl": readScript("http.pl"),
    app: "FROM debian:trixie-slim\nCOPY server.pl /\nARG PAGE\nENV PAGE=$PAGE\n",
    proxy: `FROM ${IMAGES}/nginx\nCOPY site.conf /etc/nginx/conf.d/\nCMD ["nginx", "-g", "daemon off;"]\n`,
  };
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
  write({});
  await lab.configure("app", join(folder, "compose.yaml"));
  await lab.configure("appService", "web");
  await lab.configure("nodeCount", 1);
  await lab.configure("compareSeconds", 2);
  await setRoute();
  await lab.up();
});
afterAll(async () => {
  await lab.remove(PROJECT);
  await removeImages();
  rmSync(folder, { recursive: true });
});

const setRoute = () =>
  lab.succeed("config", "set", "--path", "routes.api", "/api", "--stack", STACK);

/** When the web service's spare node has run since a time. All times are Unix time, ms. */
async function findRollout(since: number): Promise<number[]> {
  const filters = { event: ["start", "destroy"], container: [`${STACK}-spare1`] };
  const events = await engine.getEvents({ since: since / 1000, until: Date.now() / 1000, filters });
  const lines = (await text(events)).split("\n").filter(Boolean);
  return lines.map((line) => (JSON.parse(line) as { timeNano: number }).timeNano / 1e6);
}

/** Expects that nginx loses no request during the rollout, and that the site serves the released version afterwards. */
async function underVisitors(label: string, work: () => Promise<string>, path = "/") {
  let output = "";
  const update = async () => {
    output = await work();
    await eventually(async () => expect((await get(proxyPort())).body).toBe(released.version));
  };
  const [{ began, exchanges, lost, sent }] = await underLoads([proxyPort()], update, {
    ...LOAD,
    path,
  });
  console.log(`${label}: lost ${lost.length} of ${sent}`);
  const times = await findRollout(began);
  const isInRollout = (at: number) => at > Math.min(...times) && at < Math.max(...times);
  expect(exchanges.filter(({ at, lost }) => lost && isInRollout(began + at))).toEqual([]);
  expect(output).not.toContain("could not reload");
  for (const name of ["api", "files"]) {
    expect(await get(proxyPort(), `/${name}`)).toEqual({ status: 200, body: name });
  }
  return output;
}

async function failUp(): Promise<string> {
  const { code, output } = await tryUp(lab);
  expect(output).toMatch(/The rollout stopped in the phase "(examine|canary)"/);
  expect(code).not.toBe(0);
  return output;
}

function reject(label: string, change: Partial<Files>, path?: string): Promise<string> {
  write({ ...change, crashes: true });
  return underVisitors(label, failUp, path);
}

async function release(label: string, change: Partial<Files>, path?: string): Promise<string> {
  released = write(change);
  const output = await underVisitors(label, () => lab.up(), path);
  await lab.succeed("preview", "--expect-no-changes", "--stack", STACK);
  return output;
}

const readSummary = async () => (await previewEdit(lab)).summary.join("\n");

scenario("the relay keeps the port of the last release", (test) => {
  test.step("rejected", async () => {
    write({ port: 8080 });
    expect(await readSummary()).toContain("other containers cannot call the nodes for a few");
    const output = await reject("new port, rejected", { port: 8080 });
    expect(output).toContain("Serving now: s1 (previous version).");
  });
  test.step("rejected again", () => reject("another port, rejected again", { port: 8090 }));
  test.step("reverted", () => release("files reverted", {}));
  test.step("accepted", () => release("new port, good", { port: 8080, version: "v2" }));

  test.step("rolled back with the old port in the file", async () => {
    released = write(FIRST);
    await underVisitors("rollback", async () => (await lab.run("rollback", "--yes")).output);
    await lab.succeed("config", "rm", "rollback", "--stack", STACK);
    await release("end of the rollback", {});
  });
});

scenario("the relay keeps the names and networks of the last release", (test) => {
  test.step("a new alias is rejected", async () => {
    await reject("new alias, rejected", { alias: "app" });
    // nginx has cached the address, unlike most other callers.
    const proxy = engine.getContainer(`${PROJECT}-proxy-1`);
    const { stdout } = await runInContainer(proxy, ["curl", `http://backend:${released.port}`]);
    expect(stdout).toBe(released.version);
  });

  test.step("the relay gives up a kept alias that another service gets", async () => {
    await release("new alias, good", { alias: "app" });
    await release("alias moved", { proxyAliases: ["backend"] });
    const { Networks } = (await lab.container("ha-relay").inspect()).NetworkSettings;
    expect(Networks[`${PROJECT}_default`].Aliases).not.toContain("backend");
  });

  test.step("a network's label is rejected", () =>
    reject("label, rejected", { labels: { tier: "front" } }));
  test.step("that label is reverted", () => release("label reverted", {}));
  test.step("a new network is rejected", () => reject("new network, rejected", { network: "b" }));
  test.step("that network is reverted", () => release("network reverted", {}));

  test.step("a new network is accepted, and the hints free the old one", async () => {
    const output = await release("new network, good", { network: "b", version: "v3" });
    const [, disconnect] = /to take them out now, .* run: (.*) && npx pulumi up/.exec(output)!;
    expect(await lab.shell(disconnect)).toMatchObject({ code: 0 });
    await lab.up();
    const [, target] = /run: npx pulumi up --replace '(\S+)'/.exec(output)!;
    await underVisitors("relays replaced", () =>
      lab.succeed("up", "--yes", "--skip-preview", "--replace", target, "--stack", STACK),
    );
    await engine.getNetwork(`${PROJECT}_default`).remove();
  });
});

scenario("a routed service keeps the port of the last release", (test) => {
  test.step("rejected", () => reject("API's port, web rejected", { apiPort: 8081 }, "/api"));
  test.step("reverted", () => release("API's port reverted", {}, "/api"));
  test.step("accepted", () =>
    release("API's port, good", { apiPort: 8081, version: "v4" }, "/api"));
});

scenario("a renamed proxy runs until its successor can start", (test) => {
  test.step("rejected", async () => {
    write({ proxy: "front" });
    expect(await readSummary()).toContain("proxy goes after the rollout, because front needs its");
    await reject("renamed proxy, rejected", { proxy: "front" });
  });

  test.step("its image cannot be pulled", async () => {
    // Nothing listens on this port.
    write({ proxy: "front", proxyImage: "127.0.0.1:9/nginx" });
    const output = await underVisitors("failed pull", async () => (await tryUp(lab)).output);
    expect(output).toMatch(/error: .*127\.0\.0\.1:9/s);
  });

  test.step("accepted", () => release("renamed proxy, good", { proxy: "front", version: "v5" }));
});

scenario("a rejected release with a removed route says what is down", (test) => {
  const getRoute = () => get(portOf(lab, "httpPort"), "/api");

  test.step("the preview and both attempts say so", async () => {
    await lab.succeed("config", "rm", "--path", "routes.api", "--stack", STACK);
    write({ crashes: true });
    expect(await readSummary()).toMatch(/the route of api returns 503 .* rejected/);
    for (const output of [await failUp(), await failUp()]) {
      expect(output).toContain("is incomplete: the route of api returns 503.");
      expect(output).not.toContain("Serving now");
    }
    expect((await getRoute()).status).toBe(503);
  });

  test.step("reverting the edits restores the route", async () => {
    await setRoute();
    await release("route restored", {});
    expect(await getRoute()).toEqual({ status: 200, body: "api" });
  });
});

scenario("a container that the site only now takes over is no second copy", (test) => {
  const expectSwitchOf = async (service: string) =>
    expect(await readSummary()).toContain(`Stops ${PROJECT}-${service}-1 once the nodes are`);

  test.step("a proxy that the balancer replaces", async () => {
    write({});
    await lab.configure("replacedProxy", released.proxy);
    await expectSwitchOf(released.proxy);
    await lab.succeed("config", "rm", "replacedProxy", "--stack", STACK);
  });

  test.step("another web service is rejected", async () => {
    await lab.configure("appService", "files");
    write({ filesPage: "rejected" });
    await expectSwitchOf("files");
    await underVisitors("another web service, rejected", failUp);
  });

  test.step("reverting that gives the service its own image again", async () => {
    await lab.configure("appService", "web");
    await release("web service reverted", {});
  });
});

test("status reports a second copy from Docker Compose, and the update that stops it succeeds", async () => {
  const file = join(folder, "compose.yaml");
  await spawnAsync(["docker", "compose", "--file", file, "up", "--detach"]);
  const { code, output: status } = await lab.run("status");
  expect(status).toMatch(/Docker Compose runs \S+-web-1 beside the nodes of web/);
  expect(status).toMatch(/Docker Compose runs \S+-api-1 beside the nodes of api/);
  expect(code).toBe(1);
  const summary = await readSummary();
  expect(summary).toContain("which Docker Compose runs beside the nodes.");
  expect(summary).not.toContain("the site is down");

  expect(await release("second copy", {})).not.toContain("error");
  expect((await lab.run("status")).output).toContain("No problems.");
  // nginx must no longer have the addresses of the copies.
  for (const path of ["/", "/api"]) {
    const [{ lost }] = await underLoads([proxyPort()], () => Promise.resolve(), { ...LOAD, path });
    expect(lost).toEqual([]);
  }
});

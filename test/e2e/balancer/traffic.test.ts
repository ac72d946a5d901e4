/** Compares requests through the balancer with requests sent directly to a node. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { buildSync } from "esbuild";
import { archiveOf } from "../../../lib/engine/archive";
import { spawnAsync } from "../../../lib/engine/spawnAsync";
import { LabCheckout } from "../../support/lab/checkout";
import { EXCHANGES } from "../../support/traffic/exchanges";
import { controlService } from "../../support/lab/faults";
import {
  runHaproxyCommand,
  eventually,
  get,
  inContainer,
  names,
  portOf,
  runningServers,
} from "../../support/lab/observe";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-exchanges");
  await lab.scale(3);
  await installPlainApp(...names(3));
  await eventually(async () => {
    const states = Object.values(await runningServers(lab));
    expect(states.filter((state) => !state.startsWith("UP "))).toEqual([]);
  });
});
afterAll(() => lab?.remove());

const { outputFiles } = buildSync({
  entryPoints: ["test/support/traffic/plainApp.ts"],
  bundle: true,
  platform: "node",
  write: false,
});

/** Replaces the application of running nodes. */
async function installPlainApp(...nodes: string[]): Promise<void> {
  for (const name of nodes) {
    const archive = archiveOf("server.js", outputFiles[0].text);
    await lab.container(name).putArchive(archive, { path: "/opt/webapp" });
    await controlService(lab, name, "-r", "app");
    const port = portOf(lab, "nodePorts") + names(10).indexOf(name);
    await eventually(async () => expect((await get(port, "/health")).body).toBe("ok"));
  }
}

/** How many requests with this key each node has received. */
function countReceived(key: string): Promise<number[]> {
  const counts = names(3).map(async (_, i) => {
    const { body } = await get(portOf(lab, "nodePorts") + i, `/count?key=${key}`);
    return Number(body);
  });
  return Promise.all(counts);
}
const sum = (counts: number[]) => counts.reduce((total, count) => total + count);

/** Runs the lab's application, connects, stops it, and only then sends a request. Prints the response. */
const LATE_REQUEST = `
const app = child_process.spawn("node", ["/opt/webapp/server.js"]);
const isListening = () => fetch("http://127.0.0.1:3000/health").then(() => true, () => false);
app.stdout.once("data", async () => {
  const client = net.connect(3000, "127.0.0.1");
  await events.once(client, "connect");
  await isListening();
  app.kill();
  while (await isListening());
  client.write("GET / HTTP/1.1\\r\\nHost: s1\\r\\n\\r\\n");
  client.pipe(process.stdout);
});`;

// Node.js 26 would close such a connection, and HAProxy does not retry a POST.
test("while the lab's application stops, it serves a connection that it has just accepted", async () => {
  const { Image } = await lab.container("s1").inspect();
  const command = ["docker", "run", "--rm", "--entrypoint=node", Image, "--eval", LATE_REQUEST];
  expect(await spawnAsync(command)).toMatch(/^HTTP\/1.1 200 OK/);
});

describe("a request that reached a node", () => {
  const send = (method: string, path: string) =>
    fetch(`http://127.0.0.1:${portOf(lab, "httpPort")}${path}`, { method });

  test.each([
    ["a GET that crashes the application is retried once", "GET", "/crash?key=a", 502, 2],
    ["a POST that crashes the application is not retried", "POST", "/crash?key=b", 502, 1],
    ["a slow GET is not retried", "GET", "/slow?ms=5000&key=c", 200, 1],
  ])("%s", async (_what, method, path, status, received) => {
    expect((await send(method, path)).status).toBe(status);
    await eventually(async () => expect(sum(await countReceived(path.slice(-1)))).toBe(received));
  });
});

// This test must not precede the crash tests: on a reused connection, HAProxy reacts to a crash by closing the connection.
test("a client that keeps the balancer's cookie stays on one node", async () => {
  const visit = async (key: string, cookie = "") => {
    const url = `http://127.0.0.1:${portOf(lab, "httpPort")}/?key=${key}`;
    const { headers } = await fetch(url, { headers: { cookie } });
    return headers.getSetCookie().map((text) => text.split(";")[0]);
  };
  const cookie = (await visit("first")).join("; ");
  for (let i = 0; i < 9; i++) await visit("kept", cookie);
  for (let i = 0; i < 9; i++) await visit("none");
  expect((await countReceived("kept")).sort()).toEqual([0, 0, 9]);
  expect(await countReceived("none")).toEqual([3, 3, 3]);
});

test("while no node can serve, a request waits", async () => {
  const setAll = async (state: string) => {
    for (const name of names(3))
      await runHaproxyCommand(lab, `set server nodes/${name} state ${state}`);
  };
  await setAll("maint");
  const response = get(portOf(lab, "httpPort"), "/health");
  // A request that did not wait would get its error within this time.
  await delay(500);
  await setAll("ready");
  expect(await response).toEqual({ status: 200, body: "ok" });
});

/** Starts or stops the application of each node. */
const control = (...options: string[]) =>
  Promise.all(names(3).map((name) => inContainer(lab, name, "s6-svc", ...options, "/etc/s6/app")));

async function stopAll(): Promise<void> {
  await control("-wD", "-d");
  await eventually(async () => {
    const states = Object.values(await runningServers(lab));
    expect(states.filter((state) => !state.startsWith("DOWN "))).toEqual([]);
  });
}

test("while no application runs, small uploads wait", async () => {
  /** Posts a body of this size. Returns the status of the response. */
  const upload = async (bytes: number) => {
    const body = Buffer.alloc(bytes);
    return (await fetch(`http://127.0.0.1:${portOf(lab, "httpPort")}/`, { method: "POST", body }))
      .status;
  };
  const sizes = [100, 10_000];
  const usual = await Promise.all(sizes.map(upload));
  await stopAll();
  const uploads = Promise.all(sizes.map(upload));
  await control("-u");
  expect(await uploads).toEqual(usual);
});

test("while no application runs, visitors get the default or a custom outage page, and the site stays open", async () => {
  await stopAll();
  const visit = () => get(portOf(lab, "httpPort"));
  const plain = { status: 503, body: expect.stringContaining("<h1>Back soon</h1>") as string };
  expect(await visit()).toEqual(plain);
  const page = `<!doctype html>\n<p title='"'>100 %[src] \\n soon 🚧</p>\r\n`;
  const write = (text: string) => writeFileSync(join(lab.folder, "page.html"), text);
  write(page.padEnd(30_001));
  const refused = await lab.run("close", "--if-down", "page.html");
  expect(refused).toMatchObject({
    code: 2,
    output: expect.stringContaining("30000 bytes") as string,
  });
  write(page);
  await lab.run("close", "--if-down", "page.html");
  await eventually(async () => expect(await visit()).toEqual({ status: 503, body: page }));
  await control("-u");
  await eventually(async () => expect((await visit()).status).toBe(200));

  // A maintenance page does not replace the outage page.
  write("Planned work");
  await lab.run("close", "page.html");
  expect(await visit()).toEqual({ status: 503, body: "Planned work" });
  await lab.run("open");
  await stopAll();
  expect(await visit()).toEqual({ status: 503, body: page });
  await control("-u");
  await eventually(async () => expect((await visit()).status).toBe(200));
});

test("a site that was closed and opened stays open when HAProxy reloads", async () => {
  const readStatus = async () => (await get(portOf(lab, "httpPort"))).status;
  await lab.run("close");
  expect(await readStatus()).toBe(503);
  await lab.run("open");
  expect(await readStatus()).toBe(200);
  // The command ends once HAProxy has reloaded with the new page.
  writeFileSync(join(lab.folder, "outage.html"), "A new page");
  expect(await lab.run("close", "--if-down", "outage.html")).toMatchObject({ code: 0 });
  expect(await readStatus()).toBe(200);
});

test("a burst of requests loses none", async () => {
  const burst = () =>
    get(portOf(lab, "httpPort")).catch((error: Error) => ({ status: error.message }));
  const responses = await Promise.all(Array.from({ length: 300 }, burst));
  expect(responses.filter(({ status }) => status !== 200)).toEqual([]);
});

test("every exchange has the same result, directly and through the balancer", async () => {
  // Some exchanges need more than one request to the same node.
  const setOthers = async (state: string) => {
    for (const name of ["s2", "s3"])
      await runHaproxyCommand(lab, `set server nodes/${name} state ${state}`);
  };
  await setOthers("maint");
  const direct = portOf(lab, "nodePorts");
  const balanced = portOf(lab, "httpPort");
  const results = await Promise.all(
    EXCHANGES.map(async ({ name, run, difference }) => {
      const [without, through] = await Promise.all([run(direct), run(balanced)]);
      return { name, without, through, difference };
    }),
  );
  for (const { name, without, through, difference } of results) {
    expect({ name, result: through }).toEqual({ name, result: difference?.balanced ?? without });
  }
  await setOthers("ready");
});

/** The rules of the template in a real HAProxy, without a site around it. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, type ClientHttp2Session } from "node:http2";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { findFreeSubnet } from "../../../lib/checks/freePorts";
import { archiveOf } from "../../../lib/engine/archive";
import { buildImage } from "../../../lib/engine/build";
import { runInContainer } from "../../../lib/engine/exec";
import { removeContainer } from "../../../lib/engine/remove";
import { spawnAsync } from "../../../lib/engine/spawnAsync";
import { PROXY_PORTS } from "../../../lib/haproxy/ports";
import { renderHaproxyConfig, renderUsers } from "../../../lib/haproxy/render";
import { hashPassword } from "../../../lib/haproxy/statsPassword";
import { readTemplate } from "../../../lib/haproxy/template";
import { guardHostPorts } from "../../../lib/checks/localNetwork";
import { planTopology } from "../../../lib/plan/planTopology";
import { planAddresses } from "../../../lib/settings/addressPlan";
import type { LabConfig } from "../../../lib/settings/labConfig";
import { engine } from "../../support/lab/checkout";
import { LAB } from "../../support/data/labConfig";
import { eventually, get } from "../../support/lab/observe";
import { buildPerlCommand } from "../../support/servers/perl";

const NAME = "e2e-haproxy-rules";
/** Docker publishes ports through the network whose name comes first. */
const SECOND_NETWORK = `0-${NAME}`;
const SCRIPT = "opt/configurator/no-healthy-node.lua";
const FILES = ["-f", "/users.cfg", "-f", "/haproxy.cfg"];
/** HAProxy itself stands in for the nodes, and for the configurator, which serves the page of a closed site. */
const NODE = { address: "127.0.0.1", port: 3000 };
const CLOSED = 503;
/** The ports of the relays of the web service and of the service `api`. */
const RELAY_PORTS: Record<string, number> = { web: 10_000, api: 10_001 };
const APP = `frontend app
  bind :${NODE.port}
  http-request return status 200 content-type text/plain lf-string %[req.fhdr(x-forwarded-for,1)] if { path /first-address }
  http-request return status 200
frontend page
  bind :${PROXY_PORTS.closed}
  http-request return status ${CLOSED}`;

const balancer = engine.getContainer(NAME);
const rulesFolder = mkdtempSync(join(tmpdir(), "haproxy-rules-"));
let subnet: string;

async function removeAll(): Promise<void> {
  await removeContainer(balancer);
  const networks = await engine.listNetworks();
  const testNetworks = networks.filter(({ Name }) => [NAME, SECOND_NETWORK].includes(Name));
  for (const { Id } of testNetworks) await engine.getNetwork(Id).remove();
}

beforeAll(async () => {
  const folder = join(__dirname, "../../support/haproxy");
  await buildImage({ folder, dockerfile: join(folder, "Dockerfile") }, { name: NAME });
  await removeAll();
  subnet = await findFreeSubnet(engine, "e2e-haproxy-rules");
  const Config = [{ Subnet: subnet, Gateway: planAddresses(subnet).gateway }];
  await engine.createNetwork({ Name: NAME, IPAM: { Driver: "default", Config } });
});
afterEach(() => removeContainer(balancer));
afterAll(removeAll);
afterAll(() => rmSync(rulesFolder, { recursive: true }));

const copy = (path: string, text: string) =>
  balancer.putArchive(archiveOf(path, text), { path: "/" });

interface Site extends Partial<LabConfig> {
  customRules?: string;
  /** Names of the nodes that do not exist. */
  missing?: string[];
}

/** Writes the files of a site on an engine that is open to the local network. Each service has one node. */
async function configure({ customRules = "", missing = [], ...change }: Site): Promise<void> {
  const haproxyLines = join(rulesFolder, "rules.cfg");
  writeFileSync(haproxyLines, `${customRules}\n${APP}`);
  const config = { ...LAB, subnet, haproxyLines, ...change };
  const { proxy } = guardHostPorts(planTopology(config), true).balancer;
  const services = Object.keys(config.routes);
  const others = services.map((name) => ({
    suffix: `.${name}`,
    health: proxy.health,
    relayPort: RELAY_PORTS[name] ?? 0,
  }));
  const nodes = ["s1", ...services.map((name) => `${name}.1`)]
    .filter((name) => !missing.includes(name))
    .map((name) => ({ name, ...NODE }));
  const settings = { ...proxy, others, relayPort: RELAY_PORTS.web };
  await copy("haproxy.cfg", renderHaproxyConfig(readTemplate(), settings, nodes));
  await copy(SCRIPT, readFileSync(join(__dirname, "../../../images/ha/rootfs", SCRIPT), "utf8"));
  const hash = config.sitePassword && (await hashPassword(config.sitePassword, "a key"));
  await copy("users.cfg", renderUsers(undefined, hash));
}

async function create(Cmd: string[]): Promise<void> {
  const { admin, http, stats } = PROXY_PORTS;
  const ports = [http, stats, admin, ...Object.values(RELAY_PORTS)].map((port) => `${port}/tcp`);
  const PortBindings = Object.fromEntries(ports.map((port) => [port, [{ HostIp: "127.0.0.1" }]]));
  await engine.createContainer({
    name: NAME,
    Image: NAME,
    Cmd,
    ExposedPorts: Object.fromEntries(ports.map((port) => [port, {}])),
    HostConfig: { NetworkMode: NAME, PortBindings },
  });
}

async function start(site: Site): Promise<void> {
  await create(["haproxy", "-W", "-S", "/run/haproxy/master.sock", ...FILES]);
  await configure(site);
  await balancer.start();
  await awaitStart();
}

const awaitStart = () =>
  eventually(async () => expect(await queryMaster("@1 show info")).toContain("Name: HAProxy"));

async function queryMaster(command: string): Promise<string> {
  const words = buildPerlCommand("send.pl", "/run/haproxy/master.sock", `${command}; quit\n`);
  return (await runInContainer(balancer, words)).stdout;
}

async function findPublishedPort(port: number): Promise<number> {
  const { NetworkSettings } = await balancer.inspect();
  return Number(NetworkSettings.Ports[`${port}/tcp`][0].HostPort);
}

describe.each([
  ["the admin CLI", PROXY_PORTS.admin, "show info\n", "Name: HAProxy"],
  ["the statistics", PROXY_PORTS.stats, "GET /metrics HTTP/1.0\r\n\r\n", "haproxy_process"],
])("%s", (_, port, request, response) => {
  const buildClientCommand = (from: string, to: string) =>
    buildPerlCommand("send.pl", to, request, from);

  /** Connects to the published port on the engine's own machine. */
  async function sendFromHost(): Promise<string> {
    const command = buildClientCommand("0.0.0.0", `127.0.0.1:${await findPublishedPort(port)}`);
    return spawnAsync(["docker", "run", "--rm", "--network=host", NAME, ...command]);
  }

  /** Simulates another computer. Docker preserves its address, so HAProxy sees a client outside all its networks. */
  async function sendFromOutside(network: string): Promise<string> {
    const { NetworkSettings } = await balancer.inspect();
    const to = `${NetworkSettings.Networks[network].IPAddress}:${port}`;
    const { stderr, stdout } = await runInContainer(balancer, buildClientCommand("127.9.9.9", to));
    return stdout + stderr;
  }

  test("with a loopback adminAddress: open to the host, but not to the local network", async () => {
    await start({ adminAddress: "127.0.0.1" });
    expect(await sendFromHost()).toContain(response);
    expect(await sendFromOutside(NAME)).toBe("");

    // A user connects the balancer to a monitoring network. The host's requests then come from that network's gateway.
    const Config = [{ Subnet: await findFreeSubnet(engine, SECOND_NETWORK) }];
    const IPAM = { Driver: "default", Config };
    const network = await engine.createNetwork({ Name: SECOND_NETWORK, IPAM });
    await network.connect({ Container: NAME });
    await balancer.restart({ t: 0 });
    await awaitStart();
    expect(await sendFromHost()).toContain(response);
    expect(await sendFromOutside(SECOND_NETWORK)).toBe("");
    await removeContainer(balancer);
    await network.remove();
  });

  test("with another adminAddress: open to the local network", async () => {
    await start({ adminAddress: "0.0.0.0" });
    expect(await sendFromOutside(NAME)).toContain(response);
  });
});

test("HAProxy accepts lists that exceed its limit of words per line", async () => {
  const numbers = Array.from({ length: 70 }, (_, i) => i + 1);
  await create(["sleep", "infinity"]);
  await configure({
    domain: numbers.map((i) => `shop${i}.test`).join(","),
    routes: Object.fromEntries(numbers.map((i) => [`api${i}`, `api${i}.test`])),
    trustedProxies: numbers.map((i) => `203.0.113.${i}`).join(","),
    sharePorts: true,
    sitePassword: "correct horse",
  });
  await balancer.start();
  const { exitCode, stderr } = await runInContainer(balancer, ["haproxy", "-c", ...FILES]);
  expect(stderr.split("\n").filter((line) => line.startsWith("[ALERT]"))).toEqual([]);
  expect(exitCode).toBe(0);
});

test("custom rules without indentation protect the web service of a site with a route", async () => {
  const customRules = `frontend
http-request deny if { path_beg /internal }
backend
http-request deny if { path_end /private }`;
  await start({ routes: { api: "/api" }, customRules });
  const port = await findPublishedPort(PROXY_PORTS.http);
  const expected = {
    "/": 200,
    "/api": 200,
    "/internal": 403,
    "/private": 403,
    "/api/private": 403,
  };
  for (const [path, status] of Object.entries(expected)) {
    expect([path, (await get(port, path)).status]).toEqual([path, status]);
  }
});

test("with a longer `timeout connect`, a burst waits for a node whose accept queue is full", async () => {
  await start({ customRules: "backend\n  timeout connect 30s", serverTimeout: 60_000 });
  // An application's checks are rare, so a burst usually falls between two of them.
  await queryMaster("@1 disable health nodes/s1");
  const moved = await queryMaster("@1 set server nodes/s1 addr 127.0.0.1 port 3001");
  expect(moved).toContain("port changed");
  await runInContainer(balancer, buildPerlCommand("slowNode.pl", "3001"));
  const port = await findPublishedPort(PROXY_PORTS.http);
  // Simultaneous handshakes can all succeed before the kernel counts them.
  const sendAfter = (ms: number) => delay(ms).then(() => get(port));
  const responses = await Promise.all([0, 100, 200, 300, 400].map(sendAfter));
  expect(responses.map(({ status }) => status)).toEqual([200, 200, 200, 200, 200]);
});

test("the application of a public site never sees a forged X-Forwarded-For", async () => {
  await start({ domain: "shop.test" });
  const headers = { host: "shop.test", "x-forwarded-for": "203.0.113.9" };
  const response = await get(await findPublishedPort(PROXY_PORTS.http), "/first-address", headers);
  expect(response).toEqual({ status: 200, body: planAddresses(subnet).gateway });
});

describe("a public site", () => {
  const LIMIT = 6000;
  const REQUESTS_PER_CONNECTION = 100;
  const sessions: ClientHttp2Session[] = [];
  /** Requests to this URL come from the gateway, which has no limit of its own. */
  let url: string;

  beforeEach(async () => {
    // HTTP/2 without a certificate, and no timeout that ends a connection or a request during the test.
    const customRules = `frontend
      bind :8080 proto h2
      timeout client 1h
      timeout http-request 1h
backend
      timeout tarpit 1h
      http-request tarpit if { path /held }`;
    await start({ domain: "shop.test", customRules });
    const { NetworkSettings } = await balancer.inspect();
    url = `http://${NetworkSettings.Networks[NAME].IPAddress}:8080`;
  });
  afterEach(() => {
    for (const session of sessions.splice(0)) session.destroy();
  });

  async function openConnection(): Promise<ClientHttp2Session> {
    const session = connect(url);
    sessions.push(session);
    await once(session, "remoteSettings");
    return session;
  }

  async function visit(session: ClientHttp2Session): Promise<number> {
    const [headers] = (await once(session.request().resume(), "response")) as [
      { ":status": number },
    ];
    return headers[":status"];
  }

  const hold = (session: ClientHttp2Session) => session.request({ ":path": "/held" });

  test("accepts 6000 connections, and a further one waits", async () => {
    while (sessions.length < LIMIT) await Promise.all(Array.from({ length: 100 }, openConnection));
    const further = openConnection().then(visit);
    expect(await Promise.race([further, delay(1000, "waits")])).toBe("waits");
    sessions[0].destroy();
    expect(await further).toBe(200);
  });

  test("accepts 6000 open requests, and a further one gets 503", async () => {
    const awaitOpen = (count: number) =>
      eventually(async () => {
        const stats = await queryMaster("@1 show stat nodes 2 -1 typed");
        expect(Number(/\.scur\.\S+:(\d+)$/m.exec(stats)![1])).toBe(count);
      });
    for (let open = 0; open < LIMIT - 1; open++) {
      if (open % REQUESTS_PER_CONNECTION === 0) await openConnection();
      hold(sessions.at(-1)!);
    }
    await awaitOpen(LIMIT - 1);
    const visitor = await openConnection();
    expect(await visit(visitor)).toBe(200);
    await awaitOpen(LIMIT - 1);
    hold(visitor);
    await awaitOpen(LIMIT);
    expect(await visit(visitor)).toBe(503);
  });
});

describe("with routes, a request waits for 6 s if its own service has no node, and otherwise not at all:", () => {
  const routes = { api: "/api,api.test", admin: "/api/admin" };
  const SERVED = "200 before 6 s";
  const HELD = "503 after 6 s";

  async function measure(port: number, path = "/", host = "shop.test"): Promise<string> {
    const published = await findPublishedPort(port);
    const startedAt = performance.now();
    const { status } = await get(published, path, { host });
    return `${status} ${performance.now() - startedAt < 5900 ? "before" : "after"} 6 s`;
  }

  test.each([
    { missing: ["s1", "admin.1"], web: HELD, api: SERVED, admin: HELD },
    { missing: ["api.1"], web: SERVED, api: HELD, admin: SERVED },
  ])("without $missing", async ({ missing, web, api, admin }) => {
    await start({ routes, missing });
    const results = await Promise.all([
      measure(PROXY_PORTS.http),
      measure(RELAY_PORTS.web),
      measure(PROXY_PORTS.http, "/api/users"),
      measure(PROXY_PORTS.http, "/", "api.test"),
      measure(RELAY_PORTS.api),
      measure(PROXY_PORTS.http, "/api/admin"),
    ]);
    expect(results).toEqual([web, web, api, api, api, admin]);
  });
});

describe("a route's host name, to which browsers send no cookie,", () => {
  const routes = { api: "api.test" };
  const BROWSER = { "user-agent": "a browser" };

  async function visit(host: string, headers = {}): Promise<number> {
    const port = await findPublishedPort(PROXY_PORTS.http);
    return (await get(port, "/", { ...BROWSER, host, ...headers })).status;
  }

  /** Reloads, and waits until the old worker has exited, so that only the new worker can recognize a client. */
  async function reload(): Promise<void> {
    expect(await queryMaster("reload")).toMatch(/^Success=1/);
    await eventually(async () => {
      expect((await queryMaster("show proc")).match(/^\d+ +worker/gm)).toHaveLength(1);
    });
  }

  /** Reloads twice while a client sends requests continuously. @returns the distinct statuses of the responses */
  async function reloadDuringVisits(): Promise<number[]> {
    const port = await findPublishedPort(PROXY_PORTS.http);
    const statuses = new Set<number>();
    let isReloading = true;
    const keepVisiting = async () => {
      while (isReloading)
        statuses.add((await get(port, "/", { ...BROWSER, host: "api.test" })).status);
    };
    const reloadTwice = async () => {
      try {
        await reload();
        await reload();
      } finally {
        isReloading = false;
      }
    };
    await Promise.all([reloadTwice(), keepVisiting(), keepVisiting(), keepVisiting()]);
    return [...statuses];
  }

  test("remembers a visitor's login for a day, also after a reload, until the password changes", async () => {
    await start({ routes, sitePassword: "correct horse" });
    expect(await visit("api.test")).toBe(401);
    const authorization = `Basic ${btoa("visitor:correct horse")}`;
    expect(await visit("shop.test", { authorization })).toBe(200);
    expect(await visit("api.test")).toBe(200);
    expect(await reloadDuringVisits()).toEqual([200]);
    expect(await visit("api.test")).toBe(200);
    expect(await visit("api.test", { "user-agent": "another" })).toBe(401);
    expect(await visit("shop.test")).toBe(401);

    const table = await queryMaster("@1 show table known/clients");
    const hours = [...table.matchAll(/ exp=(\d+)/g)].map(([, ms]) => Number(ms) / 3_600_000);
    expect(hours.map(Math.round)).toEqual([24]);

    await configure({ routes, sitePassword: "another horse" });
    await reload();
    expect(await visit("api.test")).toBe(401);
  });

  test("remembers the owner of a closed site, also after a reload, until the key changes", async () => {
    const close = async (key: string) => {
      await copy("var/lib/closed/key", `key ${key}\n`);
      await reload();
    };
    await start({ routes });
    await close("first");
    expect(await visit("api.test")).toBe(CLOSED);
    expect(await visit("shop.test", { cookie: "open-site=first" })).toBe(200);
    expect(await reloadDuringVisits()).toEqual([200]);
    expect(await visit("api.test")).toBe(200);
    expect(await visit("api.test", { "user-agent": "another" })).toBe(CLOSED);
    await close("second");
    expect(await visit("api.test")).toBe(CLOSED);
  });
});

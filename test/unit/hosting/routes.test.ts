import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { listMigrationWarnings } from "../../../hosting/checks";
import { planFromFiles } from "../../support/data/planFromFiles";
import { buildComposeApp } from "../../../hosting/compose/app";
import { splitProject } from "../../../hosting/compose/split";
import { containersOf, serversOf } from "../../../lib/plan/topology";
import { renderHaproxyConfig } from "../../../lib/haproxy/render";
import { readTemplate } from "../../../lib/haproxy/template";
import type { LabConfig } from "../../../lib/settings/labConfig";
import { extractServiceValues } from "../../../lib/settings/serviceSettings";
import { parseRoutes } from "../../../lib/settings/routes";
import { validateLabConfig } from "../../../lib/settings/readConfig";
import { explainReturnToCompose } from "../../../rollout/resources/phases";
import { LAB } from "../../support/data/labConfig";

const FILE = `
services:
  web: { image: web, ports: ["80:3000"], depends_on: [api, admin] }
  api: { image: api, ports: ["8000:8000"], deploy: { replicas: 2 }, stop_grace_period: 5m }
  admin: { image: admin, expose: [5000], depends_on: [api] }
  db: { image: postgres }
`;

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "shop-"));
  writeFileSync(join(folder, "compose.yaml"), FILE);
});
afterAll(() => rmSync(folder, { recursive: true }));

const plan = (change: Partial<LabConfig>, recorded?: Map<string, string>) =>
  planFromFiles({ ...LAB, app: join(folder, "compose.yaml"), appPort: 3000, ...change }, recorded);
const addresses = (topology: ReturnType<typeof plan>) =>
  Object.fromEntries(serversOf(topology).map(({ name, address }) => [name, address]));

test.each([
  ["/api", [{ host: "", path: "/api" }]],
  ["/api/, /socket.io", [{ path: "/api" }, { path: "/socket.io" }]],
  ["API.Example.com", [{ host: "api.example.com", path: "" }]],
  ["example.com/v2/api", [{ host: "example.com", path: "/v2/api" }]],
  ["/api -> /, example.com/v2 -> /v3/ /socket.io", [{ to: "" }, { to: "/v3" }, { to: undefined }]],
  ["münchen.example/café", [{ host: "xn--mnchen-3ya.example", path: "/caf%C3%A9" }]],
])("the route %s is parsed", (text, routes) => expect(parseRoutes(text)).toMatchObject(routes));

test.each([
  "",
  "/",
  "api",
  "/a b'c",
  "/api?x",
  "/a#b",
  "x.com:8080",
  "http://x.com",
  "/$(id)",
  "/api ->",
  "/api -> x",
])("%j is not a valid route", (text) => expect(parseRoutes(text)).toBeUndefined());

test("a routed service has the replicas of the compose file, each with a server line and a container", () => {
  const topology = plan({ routes: { api: "/api", admin: "admin.example.com" } });
  expect(serversOf(topology).map(({ name, port }) => `${name}:${port}`)).toEqual([
    "s1:3000",
    "s2:3000",
    "api.1:8000",
    "api.2:8000",
    "admin.1:5000",
  ]);
  expect(containersOf(topology).map(({ containerName }) => containerName)).toEqual(
    expect.arrayContaining(["x-api.2", "x-admin.1", "x-ha-relay.api", "x-ha-relay.admin"]),
  );
});

describe("a service with more than the port of the balancer", () => {
  const read = (change: Partial<LabConfig>) => {
    const ports = ["8080:80", "443:443", "222:22", "53:53/udp"];
    // Compose leaves out the service whose profile is not active, but not its name.
    const depends_on = { extra: { condition: "service_started", required: false } };
    const web = { image: "web", ports, depends_on };
    const extra = { image: "web", profiles: ["extra"] };
    writeFileSync(join(folder, "ports.yaml"), JSON.stringify({ services: { web, extra } }));
    const app = join(folder, "ports.yaml");
    return planFromFiles({ ...LAB, app, httpPort: 8080, appPort: 80, ...change });
  };

  test.each<[Partial<LabConfig>, string[]]>([
    [{}, []],
    [{ keepPorts: true }, ["443", "222"]],
    [{ keepPorts: true, httpPort: 222 }, ["443"]],
    [{ keepPorts: true, domain: "shop.example" }, ["222"]],
    [{ keepPorts: true, appProject: "copy" }, []],
  ])("with %j, the relay also publishes %j", (change, expected) => {
    const { app, relay } = read(change);
    expect(app.compose!.relayPorts.map(({ published }) => published)).toEqual(expected);
    expect(relay !== undefined).toBe(expected.length > 0);
  });

  test("starts without a service whose profile is not active", () => {
    const { service, model } = read({}).app.compose!;
    expect(splitProject(model, [service]).after).toBeUndefined();
  });
});

test.each([
  [1, []],
  [2, [expect.stringMatching(/^app: web: pre_start runs before each of the 2 nodes.*depends_on/)]],
])("with %d nodes, the warnings about pre_start", (nodeCount, expected) => {
  const web = { image: "web", expose: [3000], pre_start: [{ command: ["migrate"] }] };
  const model = { name: "shop", services: { web } };
  const opened = { file: { folder }, model, warnings: [] } as unknown as Parameters<
    typeof buildComposeApp
  >[0];
  const config = { ...LAB, appService: "web", nodeCount };
  expect(buildComposeApp(opened, config, false).app.warnings).toEqual(expected);
});

test("host networking is refused before the missing port is reported", () => {
  writeFileSync(
    join(folder, "host.yaml"),
    "services: { home: { image: home, network_mode: host } }",
  );
  const app = join(folder, "host.yaml");
  expect(() => planFromFiles({ ...LAB, app })).toThrow("home: network_mode: the balancer reaches");
});

test("a node keeps its address when other services and nodes are added", () => {
  const before = addresses(plan({ routes: { api: "/api" } }));
  const recorded = new Map(Object.entries(before));
  const routes = { admin: "/admin", api: "/api" };
  const after = addresses(plan({ routes, nodeCount: 5 }, recorded));
  expect(after).toMatchObject(before);
  expect(new Set(Object.values(after)).size).toBe(8);
});

test("the most specific route wins, and the host names of routes get certificates", () => {
  const routes = { api: "/api,api.example.com", admin: "/api/admin" };
  const topology = plan({ routes, domain: "example.com" });
  const { proxy } = topology.balancer;
  expect(proxy.domain).toBe("example.com api.example.com");
  const text = renderHaproxyConfig(readTemplate(), proxy, serversOf(topology));
  const [forVisitors] = text.split("\nfrontend relay");
  expect(forVisitors.match(/use_backend nodes.*/g)).toEqual([
    "use_backend nodes.api if { req.hdr(host),host_only -i api.example.com }",
    "use_backend nodes.admin if { path,concat(/) -m beg /api/admin/ }",
    "use_backend nodes.api if { path,concat(/) -m beg /api/ }",
  ]);
});

test("a route can rewrite the path", () => {
  const topology = plan({ routes: { api: "/api -> /, /v1.5 -> /v2", admin: "/admin" } });
  const text = renderHaproxyConfig(readTemplate(), topology.balancer.proxy, serversOf(topology));
  expect(text.match(/replace-path.*/g)).toEqual([
    "replace-path ^/v1[.]5/?(.*) /v2/\\1 if { var(txn.route) -m int 1 }",
    "replace-path ^/api/?(.*) /\\1 if { var(txn.route) -m int 2 }",
  ]);
});

test("the declared nodes of each service decide its retries, and a spare node does not count", () => {
  const topology = plan({ routes: { api: "/api", admin: "/admin" }, nodeCount: 1 });
  const servers = [...serversOf(topology), { name: "spare1", address: "10.0.0.9", port: 80 }];
  const text = renderHaproxyConfig(readTemplate(), topology.balancer.proxy, servers);
  const listRules = (backend: string) =>
    text
      .split(`\nbackend ${backend}\n`)[1]
      .split(/^\w/m)[0]
      .match(/(?<=^ +)retr.*/gm);
  expect(listRules("nodes")).toEqual(["retries 6", "retry-on conn-failure"]);
  expect(listRules("nodes.admin")).toEqual(listRules("nodes"));
  expect(listRules("nodes.api")).toEqual(["retry-on conn-failure empty-response"]);
});

test("the lab keeps its retries with one node, also as a public site", () => {
  const { balancer } = plan({ app: "", domain: "example.com", nodeCount: 1 });
  expect(renderHaproxyConfig(readTemplate(), balancer.proxy, [])).not.toContain("retries 6");
});

test("only nodes that the autoscaler can add have a limit of requests", () => {
  const topology = plan({ routes: { api: "/api" }, nodeCapacity: 5 });
  const text = renderHaproxyConfig(readTemplate(), topology.balancer.proxy, serversOf(topology));
  const limited = text.split("\nbackend ").filter((backend) => backend.includes(" maxconn 5\n"));
  expect(limited.map((backend) => backend.split("\n", 1)[0])).toEqual(["nodes"]);
});

test.each([
  [{ routes: { apo: "/api" } }, "services among admin, api, db"],
  [{ routes: { web: "/web" } }, "services among admin, api, db"],
  [{ routes: { api: "/api" }, subnet: "10.0.0.0/26", nodeCount: 43 }, "a larger network"],
])("%j is refused", (change, allowed) => expect(() => plan(change)).toThrow(allowed));

test.each([
  ["a-", "a mail server or a database on this host has to accept the nodes from 10.20.30.0/24"],
  // The compose file's network comes first in the alphabet, and the nodes use it as before.
  ["x-", "and then stops"],
])("with the prefix %s, the first update ends its warning with: %s", (namePrefix, end) => {
  const topology = plan({ namePrefix, routes: { api: "/api" } });
  const [api] = listMigrationWarnings(topology, topology.routed[0], {
    originalContainers: ["shop-api-1"],
  });
  const [web] = listMigrationWarnings(topology, topology, { originalContainers: ["shop-web-1"] });
  expect(web).toMatch(new RegExp(`^app: shop-web-1 .*${end}$`));
  expect(api.includes(end)).toBe(true);
});

test("the hint for a replaced original container says how to return to Docker Compose", () => {
  expect(explainReturnToCompose("s1")).toMatch(
    /site down.*scaling-lab clean.*with all its options$/,
  );
  expect(explainReturnToCompose("api.1")).toMatch(/ config rm --path routes.api && npx pulumi up$/);
});

test("settings can name their service", () => {
  const passed = new Map([
    ["routes", '{"api":"/api"}'],
    ["appService", "web"],
    ["healthPath", '{"api":"/ready","web":"/health"}'],
    ["appPort", '{"api":9000}'],
    ["nodeMemory", '{"":64,"api":128}'],
    ["appEnv", '{"api":{"LEVEL":"1"},"LANGUAGE":"de"}'],
  ]);
  const { api } = extractServiceValues(passed);
  expect(Object.fromEntries(api)).toEqual({
    healthPath: "/ready",
    appPort: "9000",
    appEnv: '{"LEVEL":"1"}',
    nodeMemory: "128",
  });
  expect(Object.fromEntries(passed)).toMatchObject({
    healthPath: "/health",
    appEnv: '{"LANGUAGE":"de"}',
    nodeMemory: "64",
  });
  expect(passed.has("appPort")).toBe(false);
});

test("without a route, a setting that names a service does not choose the one that visitors open", () => {
  const passed = new Map([["healthPath", '{"api":"/ready"}']]);
  extractServiceValues(passed);
  expect(passed.has("appService")).toBe(false);
  expect(() => validateLabConfig({ ...LAB, healthPath: passed.get("healthPath")! })).toThrow(
    "npx pulumi config rm --path healthPath.NAME",
  );
});

test.each<[string, Partial<LabConfig>, number]>([
  ["no node runs the service that has it", {}, 60],
  ["nodes run that service", { routes: { api: "/api" } }, 300],
  [
    "the user has set drainTimeout",
    { routes: { api: "/api" }, set: new Set(["drainTimeout"]) },
    60,
  ],
])("stop_grace_period is 5m, and %s: the drain has the right limit", (_what, change, seconds) => {
  expect(plan({ ...change, drainTimeout: 60 }).drainTimeout).toBe(seconds);
});

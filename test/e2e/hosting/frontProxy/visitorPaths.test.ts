/**
 * Checks every access rule on every path by which visitors arrive. The balancer, the relays and the shared proxy run
 * the planned configuration, and the front proxies are real. Docker Compose starts them all, so that changing the rules
 * takes only a reload.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request, type IncomingHttpHeaders } from "node:http";
import { request as requestSecure } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { planFromFiles } from "../../../support/data/planFromFiles";
import { planRelay } from "../../../../hosting/components/relay";
import { checkAccess } from "../../../../lib/checks/checkAccess";
import { findFreeSubnet } from "../../../../lib/checks/freePorts";
import { omit, type ComposeModel, type Service } from "../../../../hosting/compose/model";
import { buildSingleNodeModel, LAB_NETWORK } from "../../../../hosting/compose/nodeModel";
import { renderConfigs } from "../../../../hosting/compose/relay";
import { runCompose } from "../../../../hosting/compose/run";
import { archiveOf } from "../../../../lib/engine/archive";
import { runInContainer } from "../../../../lib/engine/exec";
import { renderSite } from "../../../../hosting/sharedProxy";
import { PROXY_PORTS } from "../../../../lib/haproxy/ports";
import { renderHaproxyConfig, renderUsers } from "../../../../lib/haproxy/render";
import { hashPassword } from "../../../../lib/haproxy/statsPassword";
import { readTemplate } from "../../../../lib/haproxy/template";
import { backendsOf, serversOf, type Topology } from "../../../../lib/plan/topology";
import { DEFAULTS, type LabConfig } from "../../../../lib/settings/labConfig";
import { createTestCertificate } from "../../../support/data/certificate";
import { engine } from "../../../support/lab/checkout";
import { eventually } from "../../../support/lab/observe";
import { buildProxies, hasTraefik } from "../../../support/engine/proxyImages";
import { buildPerlCommand } from "../../../support/servers/perl";

const PROJECT = "e2e-paths";
const PASSWORD = "correct horse";
const LOGIN = { authorization: `Basic ${btoa(`visitor:${PASSWORD}`)}` };
const FORGED = "203.0.113.7";
const imageOf = (program: string) => `${PROJECT}.test/${program}`;

/** Responds with what it has received. */
const APP = `defaults
  mode http
  timeout client 1m
global
  tune.bufsize 200000
frontend app
  bind :8000
  http-request return status 200 content-type text/plain lf-string "$NAME %[path] for=%[req.fhdr(x-forwarded-for,-1)] lines=%[req.fhdr_cnt(x-forwarded-for)] proto=%[req.fhdr(x-forwarded-proto)] leaked=%[req.fhdr(authorization)]%[req.fhdr(x-relay-caller)]."
`;

const HEADERS = `proxy_set_header Host $host; proxy_set_header X-Forwarded-Proto $scheme;
  proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;`;
const TRAEFIK = {
  entryPoints: { web: { address: ":80" } },
  providers: { file: { filename: "/etc/traefik/traefik.yml" } },
  http: {
    routers: { web: { rule: "PathPrefix(`/`)", service: "web" } },
    services: { web: { loadBalancer: { servers: [{ url: "http://web:8000" }] } } },
  },
};

/** The command of each proxy, and the path and the text of its configuration. */
const PROXIES: Record<string, [command: string, path: string, text: string]> = {
  nginx: [
    "nginx -g 'daemon off;'",
    "/etc/nginx/conf.d/site.conf",
    `server { listen 443 ssl; ssl_certificate /site.pem; ssl_certificate_key /site.pem; ${HEADERS}
      location / { proxy_pass http://web:8000; }
      location /api/ { proxy_pass http://api:8000; } }`,
  ],
  caddy: [
    "caddy run --config /etc/caddy/Caddyfile",
    "/etc/caddy/Caddyfile",
    ":80 {\n  encode gzip\n  reverse_proxy web:8000\n}\n",
  ],
  apache: [
    "apache2ctl -D FOREGROUND",
    "/etc/apache2/sites-enabled/site.conf",
    "<VirtualHost *:80>\nProxyPreserveHost On\nProxyPass / http://web:8000/\n</VirtualHost>\n",
  ],
  haproxy: [
    "haproxy -f /etc/haproxy/site.cfg",
    "/etc/haproxy/site.cfg",
    "listen site\n  mode http\n  bind :80\n  option forwardfor\n  server web web:8000\n",
  ],
  ...(hasTraefik && {
    traefik: ["traefik", "/etc/traefik/traefik.yml", JSON.stringify(TRAEFIK)],
  }),
};

/** For each path: the container that publishes the port, and the URL prefix or host name of its requests. */
const PATHS: Record<string, { service: string; prefix?: string; host?: string }> = {
  direct: { service: "ha" },
  "a route's path": { service: "ha", prefix: "/api" },
  "a route's host name": { service: "ha", host: "api.test" },
  "shared ports": { service: "entrance" },
  "shared ports and a route": { service: "entrance", prefix: "/api" },
  ...Object.fromEntries(Object.keys(PROXIES).map((service) => [service, { service }])),
  "nginx and a route": { service: "nginx", prefix: "/api" },
};

const folder = mkdtempSync(join(tmpdir(), "paths-"));
const run = { project: PROJECT, folder };
const containerOf = (service: string) => engine.getContainer(`${PROJECT}-${service}-1`);
const balancer = containerOf("ha");
let subnet: string;
let removeImages: () => Promise<unknown>;

/** Writes a file. @returns a bind mount of it for the compose file */
function mount(name: string, content: string, target: string) {
  writeFileSync(join(folder, name), content);
  return { type: "bind", source: join(folder, name), target, read_only: true };
}

const publish = (target: number) => [{ target, host_ip: "127.0.0.1" }];

function writeProject(): void {
  const quick = { image: imageOf("tools"), stop_grace_period: "0s" };
  const app = (NAME: string) => ({
    ...quick,
    command: "haproxy -f /app.cfg",
    environment: { NAME },
    expose: [8000],
    volumes: [mount("app.cfg", APP, "/app.cfg")],
  });
  const certificate = mount("site.pem", createTestCertificate(), "/site.pem");
  const proxies = Object.entries(PROXIES).map(([name, [command, path, content]]) => {
    const volumes = [mount(name, content, path), certificate];
    const ports = publish(name === "nginx" ? 443 : 80);
    return [name, { ...quick, image: imageOf(name), command, ports, volumes }] as const;
  });
  const worker = { ...quick, command: "sleep infinity", deploy: { replicas: 2 } };
  const services = { web: app("web"), api: app("api"), worker, ...Object.fromEntries(proxies) };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ name: PROJECT, services }));
}

const configWith = (change: Partial<LabConfig>): LabConfig => ({
  ...DEFAULTS,
  stack: "test",
  app: join(folder, "compose.yaml"),
  appService: "web",
  nodeCount: 1,
  nodePorts: 0,
  namePrefix: `${PROJECT}-`,
  subnet,
  routes: { api: "/api, api.test, /v1 -> /, /v1/kept" },
  domain: "shop.test",
  sharePorts: true,
  ...change,
});

/** Builds one compose project with all containers of a site. */
function buildSiteModel(topology: Topology): ComposeModel {
  const { model } = topology.app.compose!;
  const { address, proxy } = topology.balancer;
  const { gateway, name: network } = topology.network;
  const image = imageOf("tools");
  const services: Record<string, Service> = {};
  let configs = {};
  for (const backend of backendsOf(topology)) {
    const name = backend.app.compose!.service;
    const { node, plan } = planRelay(topology, backend);
    const relay = buildSingleNodeModel(node, backend.relay!, network).service;
    const renamed = Object.entries(renderConfigs(plan, [])).map(
      ([key, config]) => [name + key, config] as const,
    );
    configs = { ...configs, ...Object.fromEntries(renamed) };
    const files = relay.configs!.map((config) => ({ ...config, source: name + config.source }));
    services[`relay-of-${name}`] = { ...relay, image, configs: files };
    services[`node-of-${name}`] = buildSingleNodeModel(
      backend.app.node!,
      backend.nodes[0],
      network,
    ).service;
  }
  for (const [name, service] of Object.entries(omit(model.services, "web", "api"))) {
    const started = { condition: "service_started", required: true };
    services[name] = {
      ...service,
      depends_on: { "relay-of-web": started, "relay-of-api": started },
    };
  }
  const inSite = (ipv4_address: string, command: string): Service => ({
    image,
    command: ["sh", "-c", command],
    stop_grace_period: "0s",
    ports: publish(PROXY_PORTS.http),
    networks: { [LAB_NETWORK]: { ipv4_address } },
  });
  // The init process reaps each HAProxy that has exited.
  services.ha = { ...inSite(address, "sleep infinity"), init: true };
  const siteNetwork = { name: network, address: proxy.entrance };
  const site = renderSite({
    title: "",
    names: proxy.names,
    address,
    gateway,
    network: siteNetwork,
  });
  const shared = join(__dirname, "../../../../images/ha/rootfs/etc/entrance/haproxy/haproxy.cfg");
  services.entrance = {
    ...inSite(proxy.entrance, "exec haproxy -f /shared.cfg"),
    environment: { GATEWAY: gateway },
    volumes: [mount("shared.cfg", readFileSync(shared, "utf8") + site, "/shared.cfg")],
  };
  const config = [{ subnet, gateway, ip_range: topology.network.ipRange }];
  const networks = { ...model.networks, [LAB_NETWORK]: { name: network, ipam: { config } } };
  return { name: PROJECT, services, networks, configs };
}

/** Stands in for the configurator, which serves the page of a closed site. */
const PAGE = `frontend page
  bind :${PROXY_PORTS.closed}
  http-request return status 503 content-type text/plain string closed
`;
const SCRIPT = "opt/configurator/no-healthy-node.lua";
/** Waits for the exit of the previous process. Until then, it shares the port, and drops the connections that it gets. */
const RESTART = `while kill $(cat /pid); do sleep 0.05; done 2>/dev/null
  mkdir -p /run/haproxy && cd /var/lib/configurator && touch stats-file certificates &&
  haproxy -D -p /pid -f /users.cfg -f /haproxy.cfg >/dev/null`;

interface Rules {
  password?: true;
  lines?: string;
  closed?: true;
  hasNodes?: false;
}

/** Restarts the balancer with other rules, and expects that the checks accept them. */
async function apply({ closed, hasNodes, lines = "", password }: Rules): Promise<void> {
  writeFileSync(join(folder, "lines.cfg"), `${lines}\n${PAGE}`);
  const sitePassword = password ? PASSWORD : "";
  const config = configWith({ haproxyLines: join(folder, "lines.cfg"), sitePassword });
  const topology = planFromFiles(config);
  const { proxy } = topology.balancer;
  expect(checkAccess(config, proxy)).toEqual({ problems: [], warnings: [] });
  const files = {
    "haproxy.cfg": renderHaproxyConfig(
      readTemplate(),
      proxy,
      (hasNodes ?? true) ? serversOf(topology) : [],
    ),
    "users.cfg": renderUsers(undefined, sitePassword && (await hashPassword(sitePassword, "key"))),
    [SCRIPT]: readFileSync(join(__dirname, "../../../../images/ha/rootfs", SCRIPT), "utf8"),
    "var/lib/closed/key": closed ? "key secret\n" : "",
    "var/lib/configurator/outage.html": "outage",
    "var/lib/configurator/proofs": "/.well-known/acme-challenge/token proof\n",
  };
  for (const [path, content] of Object.entries(files))
    await balancer.putArchive(archiveOf(path, content), { path: "/" });
  expect(await runInContainer(balancer, ["sh", "-c", RESTART])).toMatchObject({ exitCode: 0 });
}

/** Closes or opens the site without a reload, as the commands `close` and `open` do. */
async function setClosed(isClosed: boolean): Promise<void> {
  const map = "/var/lib/closed/key";
  const command = isClosed ? `add map ${map} key secret` : `clear map ${map}`;
  const send = buildPerlCommand("send.pl", "/run/haproxy/admin.sock", `${command}\n`);
  const { stdout } = await runInContainer(balancer, send);
  expect(stdout).toBe("\n");
}

interface Response {
  status: number;
  body: string;
  headers: IncomingHttpHeaders;
}

let visits = 0;

async function visit(
  name: string,
  page: string,
  extraHeaders = {},
  method = "GET",
): Promise<Response> {
  const { host = "shop.test", prefix = "", service } = PATHS[name];
  const { NetworkSettings } = await containerOf(service).inspect();
  const isSecure = service === "nginx";
  const [{ HostPort: port }] = NetworkSettings.Ports[isSecure ? "443/tcp" : "80/tcp"];
  // Each request has a new user agent, so that no earlier login admits it.
  const headers = { host, "user-agent": `browser ${++visits}`, ...extraHeaders };
  const options = { host: "127.0.0.1", port, path: prefix + page, method, headers, agent: false };
  return new Promise((resolve, reject) => {
    const send = isSecure ? requestSecure : request;
    const sent = send({ ...options, rejectUnauthorized: false }, (response) => {
      const { headers, statusCode: status = 0 } = response;
      text(response).then((body) => resolve({ status, body, headers }), reject);
    });
    sent.on("error", reject).end();
  });
}

/** Expects the same result on all paths. A failure shows the result of each. */
async function expectOnAll(expected: unknown, probe: (path: string) => Promise<unknown>) {
  const names = Object.keys(PATHS);
  const results = await Promise.all(names.map(async (name) => [name, await probe(name)] as const));
  expect(Object.fromEntries(results)).toEqual(
    Object.fromEntries(names.map((name) => [name, expected])),
  );
}

const expectStatus = (status: number, page: string, headers = {}, method?: string) =>
  expectOnAll(status, async (path) => (await visit(path, page, headers, method)).status);

const expectPage = (body: string, page: string) =>
  expectOnAll({ status: 503, body }, async (path) => omit(await visit(path, page), "headers"));

/** Requests from both copies of the worker and from the nodes of both services. */
async function expectCallsToPass(page: string): Promise<void> {
  const callers = ["worker-1", "worker-2", "s1", "api.1"];
  const urls = [`http://web:8000${page}`, `http://api:8000${page}`];
  for (const caller of callers) {
    const container = engine.getContainer(`${PROJECT}-${caller}`);
    const { stdout } = await runInContainer(container, ["curl", "--include", ...urls]);
    expect([caller, stdout.match(/HTTP\/1.1 \d+|x-custom/g)]).toEqual([
      caller,
      ["HTTP/1.1 200", "HTTP/1.1 200"],
    ]);
  }
}

/** The address with which the test's requests arrive at the first container of a path. */
async function findClientAddress(path: string): Promise<string> {
  const { NetworkSettings } = await containerOf(PATHS[path].service).inspect();
  return Object.values(NetworkSettings.Networks)[0].Gateway;
}

beforeAll(async () => {
  removeImages = await buildProxies(`${PROJECT}.test`, ["tools", ...Object.keys(PROXIES)]);
  await runCompose(run, "down", "--timeout", "0");
  subnet = await findFreeSubnet(engine, PROJECT);
  writeProject();
  await runCompose(
    { ...run, model: buildSiteModel(planFromFiles(configWith({}))) },
    "up",
    "--detach",
  );
  await apply({});
  await eventually(() => expectStatus(200, "/"));
  await eventually(() => expectCallsToPass("/"));
});
afterAll(async () => {
  await runCompose(run, "down", "--timeout", "0");
  await removeImages();
  rmSync(folder, { recursive: true });
});

test("the application gets the visitor's address and protocol, and no header of the relay", async () => {
  await apply({ password: true });
  for (const [path, { host, prefix = "", service }] of Object.entries(PATHS)) {
    const name = host || prefix ? "api" : "web";
    const protocol = { nginx: "https", apache: "", haproxy: "" }[service] ?? "http";
    expect((await visit(path, "/a", LOGIN)).body).toBe(
      `${name} ${prefix}/a for=${await findClientAddress(path)} lines=1 proto=${protocol} leaked=.`,
    );
  }
});

describe("with a password,", () => {
  beforeAll(() => apply({ password: true }));

  test("visitors need it, and then its cookie", async () => {
    await expectStatus(401, "/");
    await expectStatus(401, "/", { authorization: `Basic ${btoa("visitor:wrong horse")}` });
    await expectStatus(401, "/", { authorization: `Basic ${btoa(`admin:${PASSWORD}`)}` });
    await expectStatus(200, "/", LOGIN);
    const { headers } = await visit("nginx", "/", LOGIN);
    const cookie = headers["set-cookie"]!.find((header) => header.startsWith("site-pass"))!;
    expect(cookie).toMatch(/; Secure$/);
    await expectStatus(200, "/", { cookie: cookie.split(";")[0] });
  });

  test("the application gets its own logins, but not the site's password", async () => {
    const readLogin = async (path: string, headers: object) =>
      /leaked=(.*)\./.exec((await visit(path, "/", headers)).body)?.[1];
    await expectOnAll("", (path) => readLogin(path, LOGIN));
    const { headers } = await visit("nginx", "/", LOGIN);
    const [cookie] = headers["set-cookie"]!.find((text) => text.startsWith("site-pass"))!.split(
      ";",
    );
    const authorization = `Basic ${btoa("admin:of the application")}`;
    await expectOnAll(authorization, (path) => readLogin(path, { authorization, cookie }));
  });

  test("calls between services need none", () => expectCallsToPass("/"));

  test("calls by HTTP/2 still reach the nodes", async () => {
    const call = ["curl", "--max-time", "60", "--http2-prior-knowledge", "http://web:8000/"];
    expect((await runInContainer(containerOf("worker"), call)).stdout).toMatch(/^web \/ /);
  });

  test("a visitor cannot impersonate a service, or pass a request off as another protocol", async () => {
    const name = `${PROJECT}-worker-1.${PROJECT}_default`;
    await expectStatus(401, "/", { "x-relay-caller": name, connection: "x-relay-caller" });
    expect((await visit("nginx", "/", {}, "PRI")).status).toBe(400);
    // The relay returns 400 and closes the connection. If Caddy is still sending then, it sees only the reset.
    const { status } = await visit("caddy", "/", { large: "a".repeat(40_000) });
    expect([400, 502]).toContain(status);
  });

  test("a container of another project counts as a visitor, and one from `docker compose run` does not", async () => {
    const call = async (name: string) => {
      const container = await engine.createContainer({
        name,
        Image: imageOf("tools"),
        Cmd: ["curl", "--fail", "http://web:8000/"],
        HostConfig: { NetworkMode: `${PROJECT}_default` },
      });
      await container.start();
      const { StatusCode } = (await container.wait()) as { StatusCode: number };
      await container.remove();
      return StatusCode === 0;
    };
    expect(await call(`${PROJECT}-other-traefik-1`)).toBe(false);
    expect(await call(`${PROJECT}-worker-run-0123456789ab`)).toBe(true);
  });

  test("an address counts as a service only while a service's container has it", async () => {
    const container = await engine.createContainer({
      name: `${PROJECT}-worker-9`,
      Image: imageOf("tools"),
      Cmd: ["sleep", "infinity"],
      HostConfig: { NetworkMode: `${PROJECT}_default` },
    });
    const curl = ["curl", "-o", "/dev/null", "-w", "%{http_code}", "http://web:8000/"];
    const call = async () => (await runInContainer(container, curl)).stdout;
    try {
      await container.start();
      expect(await call()).toBe("200");
      // The fastest way to give the address to another name.
      await container.rename({ name: `${PROJECT}-other-traefik-1` });
      expect(await call()).toBe("401");
    } finally {
      await container.remove({ force: true });
    }
  });

  test("a login at the site opens a route's host name only for that visitor", async () => {
    const browser = { "user-agent": "a browser", host: "api.test" };
    expect((await visit("nginx and a route", "/", browser)).status).toBe(401);
    await visit("nginx", "/", { ...browser, ...LOGIN, host: "shop.test" });
    expect((await visit("nginx and a route", "/", browser)).status).toBe(200);

    // These requests come through a proxy on the host, which is not part of the site.
    const from = (address: string) => ({ ...browser, "x-forwarded-for": address });
    await visit("direct", "/", { ...from("192.0.2.1"), ...LOGIN, host: "shop.test" });
    expect((await visit("direct", "/", from("192.0.2.1"))).status).toBe(200);
    expect((await visit("direct", "/", from("192.0.2.2"))).status).toBe(401);
  });
});

test.each(["frontend", "backend"])(
  "custom rules of the %s apply only to visitors",
  async (section) => {
    const clientAddresses = await Promise.all(["direct", "nginx"].map(findClientAddress));
    await apply({
      lines: `${section}
  http-request deny if { path_end /internal }
  http-request deny if { path_end /blocked } { src ${clientAddresses.join(" ")} }
  http-request deny if { path_end /office } !{ src ${FORGED} }
  redirect location /new if { path_end /old }
  http-response set-header x-custom yes`,
    });
    await expectOnAll("yes", async (path) => (await visit(path, "/")).headers["x-custom"]);
    await expectStatus(403, "/internal");
    await expectStatus(403, "/blocked", { "x-forwarded-for": FORGED });
    await expectStatus(403, "/office", { "x-forwarded-for": FORGED });
    await expectStatus(302, "/old");
    await expectCallsToPass("/internal");
    await expectCallsToPass("/old");
  },
);

test("a custom rate limit works together with the limits of a public site", async () => {
  await apply({
    lines: `frontend
  stick-table type string len 99 size 1k expire 1h store http_req_cnt
  http-request track-sc1 req.fhdr(user-agent)
  http-request deny deny_status 429 if { sc1_http_req_cnt gt 1 }`,
  });
  const probe = async (path: string) => (await visit(path, "/", { "user-agent": path })).status;
  await expectOnAll(200, probe);
  await expectOnAll(429, probe);
});

const WEBHOOK = `frontend
  http-request deny if { path_end /webhook } METH_DELETE
  http-request allow if { path_dir webhook }
  http-request return status 200 if { path_end /canned }`;

test("`http-request allow` exempts a path from the password, and nothing else", async () => {
  await apply({ lines: WEBHOOK, password: true });
  await expectStatus(200, "/webhook", {}, "POST");
  await expectStatus(403, "/webhook", {}, "DELETE");
  await expectStatus(401, "/");
  await expectStatus(401, "/webhook/%2e%2e/admin");
  await expectStatus(401, "/canned");
  await expectStatus(200, "/canned", LOGIN);
});

test("a closed site shows its page everywhere, except to the owner and to other services", async () => {
  await apply({ lines: WEBHOOK, password: true });
  await setClosed(true);
  for (const page of ["/", "/webhook", "/canned"]) await expectPage("closed", page);
  await expectStatus(303, "/?open=secret");
  await expectStatus(200, "/", { cookie: "open-site=secret" });
  await expectCallsToPass("/");
});

test("a site that was reloaded while closed requires its password again when it opens", async () => {
  await apply({ closed: true, password: true });
  await expectPage("closed", "/");
  await setClosed(false);
  await expectStatus(401, "/");
});

test("ACME challenges are served despite all rules", async () => {
  const lines = "frontend\n  http-request deny";
  for (const rules of [{ lines, password: true }, { closed: true }] as const) {
    await apply(rules);
    for (const path of ["direct", "shared ports"])
      expect((await visit(path, "/.well-known/acme-challenge/token")).body).toBe("proof");
  }
});

test("of several routes to one service, only the most specific one rewrites the path", async () => {
  await apply({});
  expect((await visit("direct", "/v1/a")).body).toMatch(/^api \/a /);
  expect((await visit("direct", "/v1/kept/a")).body).toMatch(/^api \/v1\/kept\/a /);
  expect((await visit("a route's host name", "/v1/a")).body).toMatch(/^api \/v1\/a /);
});

test("while no node serves, visitors get the outage page", async () => {
  await apply({ hasNodes: false });
  await expectPage("outage", "/");
});

/** nginx terminates TLS in front of a site, whose owner sets a password and custom rules, and closes the site. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { omit } from "../../../../hosting/compose/model";
import { runInContainer } from "../../../../lib/engine/exec";
import { readLogs } from "../../../../lib/engine/logs";
import { createTestCertificate } from "../../../support/data/certificate";
import { readStateFile } from "../../../support/lab/balancer";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import { configOnDisk, eventually, identity, portOf, visit } from "../../../support/lab/observe";
import { buildProxies } from "../../../support/engine/proxyImages";

const PROJECT = "e2e-visitors-shop";
/** Must not begin with the stack's name, because creating a lab removes the images with that prefix. */
const IMAGES = "proxies-of-e2e-visitors";
const PASSWORD = "correct horse";
const LOGIN = { authorization: `Basic ${btoa(`visitor:${PASSWORD}`)}` };
const APP = `listen app
  mode http
  bind :8000
  http-request return status 200 content-type text/plain string shop
`;
const LINES = `frontend
  http-request deny if { path_beg /internal }
  http-request allow if { path /webhook }
`;

const folder = mkdtempSync(join(tmpdir(), "visitors-"));
let lab: LabCheckout;
let removeImages: () => Promise<unknown>;

const proxyPort = () => portOf(lab, "nodePorts") + 19;
const statusOf = async (path: string, headers = {}) =>
  (await visit(proxyPort(), "shop.test", path, headers)).status;

/**
 * @param location an additional `location` block for nginx
 * @param workers names of the services that call the web service
 */
function writeProject(location = "", workers = ["worker"], hasNginx = true): void {
  const quick = { image: `${IMAGES}/tools`, pull_policy: "never", stop_grace_period: "0s" };
  const services = {
    web: {
      ...quick,
      command: "haproxy -f /app.cfg",
      expose: [8000],
      volumes: ["./app.cfg:/app.cfg:ro"],
    },
    nginx: {
      ...quick,
      image: `${IMAGES}/nginx`,
      command: ["nginx", "-g", "daemon off;"],
      depends_on: ["web"],
      ports: [`127.0.0.1:${proxyPort()}:443`],
      volumes: ["./site.conf:/etc/nginx/conf.d/site.conf:ro", "./site.pem:/site.pem:ro"],
    },
    ...Object.fromEntries(workers.map((name) => [name, { ...quick, command: "sleep infinity" }])),
  };
  const site = `server { listen 443 ssl; ssl_certificate /site.pem; ssl_certificate_key /site.pem;
    location / { proxy_pass http://web:8000; } ${location} }`;
  writeFileSync(join(folder, "site.conf"), site);
  writeFileSync(
    join(folder, "compose.yaml"),
    JSON.stringify({ name: PROJECT, services: hasNginx ? services : omit(services, "nginx") }),
  );
}

async function callFrom(service: string): Promise<string> {
  const container = engine.getContainer(`${PROJECT}-${service}-1`);
  return (await runInContainer(container, ["curl", "http://web:8000/internal"])).stdout;
}

const tryUpdate = () => lab.pulumi("up", "--yes", "--skip-preview", "--stack", lab.stack);
const REFUSED_FOR_NGINX = {
  code: 1,
  output: expect.stringContaining("the proxy nginx serves files itself") as string,
};

beforeAll(async () => {
  removeImages = await buildProxies(IMAGES, ["tools", "nginx"]);
  lab = await LabCheckout.create("e2e-visitors");
  const files = {
    "app.cfg": APP,
    "lines.cfg": LINES,
    "site.pem": createTestCertificate("shop.test"),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  writeProject("location /media/ { root /srv; }");
  await lab.configure("app", join(folder, "compose.yaml"));
  await lab.configure("appService", "web");
  await lab.configure("nodeCount", 1);
  await lab.up();
  await eventually(async () => expect(await statusOf("/")).toBe(200));
  // The tests deploy these settings.
  await lab.configure("sitePassword", PASSWORD);
  await lab.configure("haproxyLines", join(folder, "lines.cfg"));
});
afterAll(async () => {
  await lab.remove(PROJECT);
  await removeImages();
  rmSync(folder, { recursive: true });
});

test("while nginx serves files itself, close, the password and custom rules are refused", async () => {
  expect(await lab.run("close")).toEqual(REFUSED_FOR_NGINX);
  const refused = await tryUpdate();
  expect(refused).toEqual(REFUSED_FOR_NGINX);
  expect(refused.output).toMatch(/sitePassword: got[^]*haproxyLines: got/);
  expect(await statusOf("/")).toBe(200);
});

describe("once nginx only proxies", () => {
  const identify = () => Promise.all(["ha", "ha-relay", "s1"].map((name) => identity(lab, name)));
  let before: object[];
  let output: string;
  beforeAll(async () => {
    before = await identify();
    writeProject("", ["worker", "newcomer"]);
    output = await lab.up();
  });

  test("the rules apply behind it, not to other services, and replace no container", async () => {
    expect(await identify()).toEqual(before);
    expect(await statusOf("/")).toBe(401);
    expect(await statusOf("/", LOGIN)).toBe(200);
    expect(await statusOf("/internal", LOGIN)).toBe(403);
    expect(await statusOf("/webhook")).toBe(200);
    expect([await callFrom("worker"), await callFrom("newcomer")]).toEqual(["shop", "shop"]);
  });

  test("the password, its hash and its cookie appear in no output, log or state", async () => {
    const shown = [
      output,
      await configOnDisk(lab),
      await lab.succeed("stack", "export", "--stack", lab.stack),
      JSON.stringify(await lab.container("ha").inspect()),
      await readLogs(lab.container("ha")),
    ].join("\n");
    const users = await readStateFile(lab, "users.cfg");
    const [, hash] = /visitor password (\S+)/.exec(users)!;
    const [, cookie] = /str\((\w+)/.exec(users)!;
    for (const secret of [PASSWORD, hash, cookie]) expect(shown).not.toContain(secret);
  });

  test("a closed site is also closed behind nginx, and an update that would bypass this is refused", async () => {
    const [, key] = /\?open=(\w+)/.exec((await lab.run("close")).output)!;
    expect([await statusOf("/", LOGIN), await statusOf("/webhook")]).toEqual([503, 503]);
    expect(await statusOf("/", { cookie: `open-site=${key}` })).toBe(200);
    expect(await callFrom("worker")).toBe("shop");

    writeProject("location /media/ { root /srv; }");
    expect((await tryUpdate()).output).toContain("the site is closed, but after this update");
    await lab.run("open");
    expect(await statusOf("/", LOGIN)).toBe(200);
  });

  test("a container that joins the project's network needs the password, also without a proxy in the compose file", async () => {
    writeProject("", ["worker"], false);
    await lab.up();
    const options = ["--rm", `--network=${PROJECT}_default`, `${IMAGES}/tools`];
    const call = ["curl", "--silent", "--include", "http://web:8000/"];
    expect(String(execFileSync("docker", ["run", ...options, ...call]))).toMatch(/^HTTP\/1.1 401 /);
    expect(await callFrom("worker")).toBe("shop");
  });
});

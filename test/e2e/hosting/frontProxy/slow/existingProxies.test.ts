/** Sites with a real proxy in front migrate from Docker Compose, with the settings that `init` derives. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { readCompose } from "../../../../../hosting/compose/read";
import { spawnAsync } from "../../../../../lib/engine/spawnAsync";
import { promptForWebService } from "../../../../../tools/init/promptForWebService";
import { writeStackConfig } from "../../../../../tools/stack/stackConfig";
import { createTestCertificate } from "../../../../support/data/certificate";
import { engine, LabCheckout } from "../../../../support/lab/checkout";
import { eventually, portOf, visit as visitSecurely } from "../../../../support/lab/observe";
import { buildProxies, hasTraefik } from "../../../../support/engine/proxyImages";

const PROJECT = "e2e-existing-shop";
/** Must not begin with the stack's name, because creating a lab removes the images with that prefix. */
const IMAGES = "proxies-of-e2e-existing";
const FORGED = {
  "x-forwarded-for": "203.0.113.7",
  "x-forwarded-proto": "https",
  "x-forwarded-host": "forged.test",
  x_forwarded_user: "admin",
};

/** Responds with the headers that describe a visitor. Only port 3000 is exposed. */
const APP = `frontend app
  mode http
  bind :3000,:3001
  http-request return status 200 content-type text/plain lf-string "for=%[req.hdr(x-forwarded-for,1)],%[req.hdr(x-forwarded-for,2)],%[req.hdr(x-forwarded-for,3)] proto=%[req.fhdr(x-forwarded-proto)] host=%[req.fhdr(host)],%[req.fhdr(x-forwarded-host)] user=%[req.fhdr(x_forwarded_user)]"
`;
/** Under its own name, HAProxy would count as a proxy. */
const DOCKERFILE = `FROM ${IMAGES}/tools
RUN ln -s /usr/sbin/haproxy /app
COPY app.cfg /
EXPOSE 3000
CMD ["/app", "-f", "/app.cfg"]
`;

let folder: string;
let lab: LabCheckout;
let removeImages: () => Promise<unknown>;

/** The port to which visitors connect. */
const port = () => portOf(lab, "nodePorts") + 19;
const published = () => [`127.0.0.1:${port()}:80`];
const httpsPort = () => port() - 2;
const quick = { stop_grace_period: "0s" };
const web = { ...quick, build: "web" };

interface Project {
  services: Record<string, object>;
  files?: Record<string, string>;
}

const withNginx = (more = "", services = {}): Project => ({
  services: {
    web,
    proxy: {
      ...quick,
      image: `${IMAGES}/nginx`,
      command: ["nginx", "-g", "daemon off;"],
      ports: published(),
      volumes: ["./conf:/etc/nginx/conf.d"],
    },
    ...services,
  },
  files: {
    "conf/default.conf": `server { listen 80; server_name shop.test; ${more}
      proxy_set_header Host $host; proxy_set_header X-Forwarded-Host $host;
      proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for; proxy_set_header X-Forwarded-Proto $scheme;
      location / { proxy_pass http://web:3000; } }`,
  },
});
/** A directive that the balancer cannot replace. */
const KEEPS_NGINX = "add_header x-shop yes;";

const caddy = {
  ...quick,
  image: `${IMAGES}/caddy`,
  command: "caddy run --config /etc/caddy/Caddyfile",
  volumes: ["./conf:/etc/caddy"],
};

const withTraefik = (flags = ""): Project => ({
  services: {
    web: {
      ...web,
      labels: ["traefik.enable=true", "traefik.http.routers.existing.rule=Host(`shop.test`)"],
    },
    proxy: {
      ...quick,
      image: `${IMAGES}/traefik`,
      command: `traefik --providers.docker.exposedbydefault=false --entrypoints.web.address=:80 ${flags}`,
      ports: published(),
      volumes: ["/var/run/docker.sock:/var/run/docker.sock"],
    },
  },
});

/** Publishes the proxy's port 443, and mounts a certificate at /tls/site.pem. */
function withCertificate({ files, services }: Project): Project {
  const proxy = services.proxy as { volumes: string[] };
  const ports = [...published(), `127.0.0.1:${httpsPort()}:443`];
  const certificates = [{ certFile: "/tls/site.pem", keyFile: "/tls/site.pem" }];
  return {
    services: {
      ...services,
      proxy: { ...proxy, ports, volumes: [...proxy.volumes, "./tls:/tls:ro"] },
    },
    files: {
      ...files,
      "tls/site.pem": createTestCertificate("shop.test"),
      "tls/traefik.yml": JSON.stringify({ tls: { certificates } }),
    },
  };
}
const NGINX_TLS =
  "listen 443 ssl; ssl_certificate /tls/site.pem; ssl_certificate_key /tls/site.pem;";
const TRAEFIK_TLS =
  "--entrypoints.secure.address=:443 --entrypoints.secure.http.tls=true --providers.file.filename=/tls/traefik.yml";

const compose = (...args: string[]) =>
  spawnAsync(["docker", "compose", "--project-directory", folder, ...args]);

async function visit(headers = {}, path = "/"): Promise<string> {
  const options = { port: port(), path, headers: { host: "shop.test", ...headers }, agent: false };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ ...options, host: "127.0.0.1", localAddress: "127.0.0.5" }, resolve).on("error", reject);
  });
  let body = await text(response);
  // A container sees this machine as the gateway of its network, and the balancer has another network.
  for (const { IPAM } of await engine.listNetworks()) {
    const gateway = IPAM?.Config?.[0]?.Gateway;
    if (gateway) body = body.replaceAll(`${gateway},`, "gateway,");
  }
  return `${response.statusCode} ${body}`;
}

function write({ files, services }: Project): void {
  const allFiles = {
    "web/Dockerfile": DOCKERFILE,
    "web/app.cfg": APP,
    "compose.yaml": JSON.stringify({ name: PROJECT, services }),
    ...files,
  };
  for (const [name, content] of Object.entries(allFiles)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
}

/** Starts a project with Docker Compose, and configures the stack as `init` would. */
async function prepare(project: Project) {
  write(project);
  await compose("up", "--detach", "--build", "web");
  await compose("up", "--detach");
  await eventually(async () => expect(await visit()).toMatch(/^200 /));
  const { settings } = await promptForWebService(readCompose({ folder }).model, undefined, true);
  await lab.configure("app", join(folder, "compose.yaml"));
  for (const [key, value] of Object.entries(settings)) await lab.configure(key, String(value));
  return settings;
}

const isRunning = async (service: string) =>
  (await engine.getContainer(`${PROJECT}-${service}-1`).inspect()).State.Running;

beforeAll(async () => {
  removeImages = await buildProxies(IMAGES, [
    "tools",
    "nginx",
    "caddy",
    ...(hasTraefik ? ["traefik"] : []),
  ]);
});
beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "existing-"));
  lab = await LabCheckout.create("e2e-existing");
});
afterEach(async () => {
  await lab.pulumi("destroy", "--yes", "--skip-preview", "--stack", lab.stack);
  await compose("down", "--volumes", "--rmi", "local");
  await lab.remove();
  rmSync(folder, { recursive: true });
});
afterAll(() => removeImages());

interface Case {
  name: string;
  project: () => Project;
  isReplaced?: true;
  /** What the application gets from a visitor who sends the headers in FORGED. */
  seen: string;
}

const SEEN_AS_HTTP = "proto=http host=shop.test,shop.test";
const CASES: Case[] = [
  {
    name: "Caddy on the host",
    project: () => ({
      services: {
        web: { ...web, ports: [`127.0.0.1:${port() - 1}:3000`] },
        // With this name and the host's network, the program does not know the proxy.
        host: {
          ...caddy,
          image: `${IMAGES}/tools`,
          command: "sh /etc/caddy/run",
          network_mode: "host",
        },
      },
      files: {
        "conf/run": `exec ${caddy.command}`,
        "conf/Caddyfile": `{\nadmin off\n}\n:${port()} {\nbind 127.0.0.1\nreverse_proxy 127.0.0.1:${port() - 1}\n}\n`,
      },
    }),
    seen: `for=127.0.0.5,, ${SEEN_AS_HTTP} user=`,
  },
  {
    name: "a replaced nginx",
    project: withNginx,
    isReplaced: true,
    seen: `for=203.0.113.7,gateway, ${SEEN_AS_HTTP} user=`,
  },
  {
    name: "a replaced Caddy",
    project: () => ({
      services: { web, proxy: { ...caddy, ports: published() } },
      files: { "conf/Caddyfile": ":80 {\nreverse_proxy web:3000\n}\n" },
    }),
    isReplaced: true,
    seen: `for=gateway,, ${SEEN_AS_HTTP} user=`,
  },
  {
    name: "a replaced Traefik",
    project: withTraefik,
    isReplaced: true,
    seen: `for=gateway,, ${SEEN_AS_HTTP} user=admin`,
  },
];

const canRun = ({ name }: Case) => hasTraefik || !name.includes("Traefik");

test.each(CASES.filter(canRun))(
  "with $name, the application sees the same visitor as before",
  async ({ isReplaced, project, seen }) => {
    const settings = await prepare(project());
    expect(settings.replacedProxy).toBe(isReplaced && "proxy");
    const before = [await visit(), await visit(FORGED)];
    expect(before[1]).toBe(`200 ${seen}`);

    // The program does not know a proxy on the host, so it names the port to which that proxy forwards.
    const namedPort = isReplaced ? port() : port() - 1;
    expect((await lab.run("start")).output).toMatch(
      new RegExp(`The site is up: \\S+:${namedPort}\\n`),
    );
    expect(await isRunning("web")).toBe(false);
    expect([await visit(), await visit(FORGED)]).toEqual(before);
  },
);

const open = () => visitSecurely(httpsPort(), "shop.test");

/** Each visit follows the previous one, so that their order shows the number of interruptions. */
async function startWhileVisiting() {
  const visits = [];
  const starting = lab.run("start");
  while (!(await Promise.race([starting, delay(100)]))) visits.push(await open());
  return { ...(await starting), visits };
}

const HTTPS_CASES: Case[] = [
  {
    name: "nginx in the compose file",
    project: () => withNginx(NGINX_TLS),
    seen: `for=203.0.113.7,gateway, ${SEEN_AS_HTTP} user=`,
  },
  {
    name: "Traefik in the compose file, without a port label",
    project: () => withTraefik(TRAEFIK_TLS),
    seen: `for=gateway,, ${SEEN_AS_HTTP} user=admin`,
  },
];

test.each(HTTPS_CASES.filter(canRun))(
  "with $name, the application sees the same visitor, who keeps HTTPS, and a release loses no request",
  async ({ project, seen }) => {
    const settings = await prepare(withCertificate(project()));
    expect(settings.replacedProxy).toBeUndefined();
    const before = [await visit(), await visit(FORGED)];
    expect(before[1]).toBe(`200 ${seen}`);
    const original = await open();
    expect(original.body).toContain("proto=https");

    const { output, visits } = await startWhileVisiting();
    expect(output).toContain(
      `The site is up: http://127.0.0.1:${port()}\nIts proxy expects the host name shop.test.`,
    );
    expect(visits.filter(({ certificate }) => certificate !== original.certificate)).toEqual([]);
    // The site is interrupted once. Traefik returns 404 while no running container has the labels.
    const statuses = visits.map(({ status }) => `${status} `).join("");
    expect(statuses).toMatch(/^(200 )+(50\d |404 )*(200 )*$/);
    expect(await isRunning("web")).toBe(false);
    expect([await visit(), await visit(FORGED)]).toEqual(before);
    expect(await open()).toEqual(original);

    writeFileSync(join(folder, "web/app.cfg"), APP.replace('"for=', '"new for='));
    const release = await startWhileVisiting();
    expect(release.visits.filter(({ status }) => status !== 200)).toEqual([]);
    expect((await open()).body).toBe(`new ${original.body}`);
  },
);

test("if the site no longer works through its proxy, the original containers return", async () => {
  const api = { ...web, expose: [3000] };
  const project = withNginx("location /api/ { proxy_pass http://api:3000; }", { api });
  // One node with a volume, and a route.
  project.services.web = { ...web, volumes: ["./data:/data"] };
  project.services.proxy = { ...project.services.proxy, depends_on: ["web", "api"] };
  await prepare(project);
  writeStackConfig(lab.stack, "routes", JSON.stringify({ api: "/api" }), lab.folder);
  // The nodes are healthy on this port, but nginx forwards to the other one, on which the relay does not listen.
  write({ ...project, files: { "web/Dockerfile": DOCKERFILE.replace("EXPOSE 3000\n", "") } });
  await lab.configure("appPort", 3001);

  const { code, output } = await lab.run("start");
  expect(output).toContain(
    "through proxy, http://shop.test/ returned 200 before the switch, and now returns 502",
  );
  expect(output).toContain(`Serving now: ${PROJECT}-web-1 (started by Docker Compose)`);
  expect(code).toBe(1);
  await eventually(async () => expect(await visit()).toMatch(/^200 /));
  await eventually(async () => expect(await visit({}, "/api/")).toMatch(/^200 /));
  expect([await isRunning("web"), await isRunning("api")]).toEqual([true, true]);

  await lab.configure("appPort", 3000);
  expect((await lab.run("start")).output).toContain("The site is up");
  expect([await isRunning("web"), await isRunning("api")]).toEqual([false, false]);
  expect([await visit(), await visit({}, "/api/")]).toEqual(
    Array(2).fill(expect.stringMatching(/^200 /)),
  );
  await lab.succeed("preview", "--expect-no-changes", "--stack", lab.stack);
});

test("if no request through the proxy reaches the balancer, start does not say that the site is up", async () => {
  await prepare(withNginx(`${KEEPS_NGINX} return 200 closed;`));
  const { code, output } = await lab.run("start");
  expect(output).not.toContain("The site is up");
  expect(output).toMatch(
    /it is not confirmed that visitors reach it:\n +no request through proxy has reached the balancer/,
  );
  expect(code).toBe(0);

  write({ services: { web } });
  expect((await lab.run("start")).output).toContain("The site is up");
});

test("if the application rejects the host name that a replaced nginx has hidden, both return", async () => {
  const app = APP.replace(
    "  http-request",
    "  http-request deny deny_status 400 if { req.hdr(host) shop.test }\n$&",
  );
  const site = "server { server_name shop.test; location / { proxy_pass http://web:3000; } }";
  const settings = await prepare({
    ...withNginx(),
    files: { "conf/default.conf": site, "web/app.cfg": app },
  });
  expect(settings.replacedProxy).toBe("proxy");

  const { code, output } = await lab.run("start");
  expect(output).toContain("returned 200 before the switch, and now returns 400");
  expect(code).toBe(1);
  await eventually(async () => expect(await visit()).toMatch(/^200 /));
  expect([await isRunning("web"), await isRunning("proxy")]).toEqual([true, true]);
});

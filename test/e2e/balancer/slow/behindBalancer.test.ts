/**
 * Runs the table "Behind the balancer" of docs/your-app.md with the real programs. Each reports the address and the
 * scheme of a request, first without the table's code and then with it.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { get as getByHttp, type IncomingMessage } from "node:http";
import { get as getByHttps } from "node:https";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { spawnAsync } from "../../../../lib/engine/spawnAsync";
import { planAddresses } from "../../../../lib/settings/addressPlan";
import { createTestCertificate } from "../../../support/data/certificate";
import { LabCheckout } from "../../../support/lab/checkout";
import { portOf } from "../../../support/lab/observe";

const PROJECT = "e2e-forwarded-shop";
/** The name begins with that of the stack, so the image is removed with the lab. */
const IMAGE = `${PROJECT}/programs`;
/** The compose services, in the order of the table's rows. */
const SERVICES = ["express", "django", "uvicorn", "wordpress"];
const DEBIAN_PACKAGES = "python3-pip wordpress apache2 libapache2-mod-php mariadb-server nodejs";
const DOCKERFILE = `FROM debian:trixie-slim
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io ${DEBIAN_PACKAGES}
RUN cp -rL /usr/share/wordpress/. /var/www/html && cd /var/www/html && rm -f .htaccess && ln -sf /code/wp-config.php /code/visitor.php .
RUN install -d -o mysql /run/mysqld && printf "create database wp;\\ngrant all on wp.* to wp identified by 'wp';\\n" >/init.sql
COPY node_modules /node_modules
COPY python /python
ENV PYTHONPATH=/python
WORKDIR /code
`;

/**
 * Docker 20.10 can miscount the endpoints of a network that many containers join or leave at once. It then cannot remove
 * the network until it restarts (moby/moby#42119).
 */
const ONE_AT_A_TIME = ["--yes", "--skip-preview", "--parallel", "1"];

/** The pieces of code in one row of the table, by column. */
interface Advice {
  address: string[];
  https: string[];
}

function readTable(): Record<string, Advice> {
  const page = readFileSync(resolve(__dirname, "../../../../docs/your-app.md"), "utf8");
  const section = page.split(/^## /m).find((part) => part.startsWith("Behind the balancer\n"))!;
  const [, , ...rows] = section.match(/^\|.*/gm)!.map((line) => line.split("|").slice(1));
  const listCode = (cell: string) => [...cell.matchAll(/`([^`]+)`/g)].map(([, code]) => code);
  return Object.fromEntries(
    rows.map(([name, , address, https]) => [
      /\w+/.exec(name)![0].toLowerCase(),
      { address: listCode(address), https: listCode(https) },
    ]),
  );
}

const table = readTable();
let lab: LabCheckout;
let folder: string;
let balancerAddress: string;
const httpsPort = () => portOf(lab, "nodePorts") + 19;

/** The source files of the applications. */
function buildFiles(followsTable: boolean): Record<string, string> {
  const advised = (lines: string[]) => (followsTable ? lines.join("\n") : "");
  const [forwardedAddress, usualAddress] = table.django.address;
  return {
    "express.js": `const app = require("express")();
${advised(table.express.address)}
app.use((request, response) => response.send(request.protocol + " " + request.ip));
app.listen(8000, "0.0.0.0");
`,
    "settings.py": `SECRET_KEY = "test"
ALLOWED_HOSTS = ["*"]
ROOT_URLCONF = "urls"
${advised(table.django.https)}
`,
    "urls.py": `from django.http import HttpResponse
from django.urls import re_path
def show(request):
    return HttpResponse(request.scheme + " " + ${followsTable ? forwardedAddress : usualAddress})
urlpatterns = [re_path("", show)]
`,
    "asgi.py": `from starlette.requests import Request
from starlette.responses import Response
async def app(scope, receive, send):
    request = Request(scope)
    await Response(request.url.scheme + " " + request.client.host)(scope, receive, send)
`,
    "wp-config.php": `<?php
${advised([...table.wordpress.address, ...table.wordpress.https])}
foreach (['DB_NAME', 'DB_USER', 'DB_PASSWORD'] as $name) define($name, 'wp');
define('DB_HOST', 'db');
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';
`,
    // WP_INSTALLING lets WordPress load with an empty database.
    "visitor.php": `<?php
define('WP_INSTALLING', true);
require '/var/www/html/wp-load.php';
echo parse_url(wp_guess_url(), PHP_URL_SCHEME), ' ', $_SERVER['REMOTE_ADDR'];
`,
  };
}

/** Runs the table's command for uvicorn. @returns the variable with the command's output */
async function readUvicornEnvironment(): Promise<Record<string, string>> {
  const [variable, command] = table.uvicorn.address;
  const args = command.replace("npx pulumi ", "").split(" ");
  return { [variable]: (await lab.succeed(...args, "--stack", lab.stack)).trim() };
}

async function deploy(followsTable: boolean): Promise<void> {
  // Each version has a separate folder, so that the changed mount replaces the nodes.
  const code = join(folder, followsTable ? "advised" : "plain");
  mkdirSync(code);
  for (const [name, content] of Object.entries(buildFiles(followsTable))) {
    writeFileSync(join(code, name), content);
  }
  const common = { image: IMAGE, pull_policy: "never", stop_grace_period: "0s" };
  const application = { ...common, expose: [8000], volumes: [`${code}:/code:ro`] };
  const services = {
    express: { ...application, command: "node express.js" },
    django: {
      ...application,
      command: "python3 -m gunicorn -b :8000 django.core.wsgi:get_wsgi_application()".split(" "),
      environment: { DJANGO_SETTINGS_MODULE: "settings" },
    },
    uvicorn: {
      ...application,
      command: "python3 -m uvicorn --host 0.0.0.0 --lifespan off asgi:app",
      environment: followsTable ? await readUvicornEnvironment() : {},
    },
    wordpress: {
      ...application,
      command: "apache2ctl -DFOREGROUND",
      expose: [80],
      depends_on: { db: { condition: "service_healthy" } },
    },
    db: {
      ...common,
      command: "mariadbd --user=mysql --bind-address=0.0.0.0 --init-file=/init.sql",
      healthcheck: { test: "mariadb -u wp -pwp wp -e 'do 1'", interval: "2s", retries: 60 },
    },
  };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ name: PROJECT, services }));
  await lab.succeed("up", ...ONE_AT_A_TIME, "--stack", lab.stack);
}

/** The packages of npm and PyPI are installed outside the build, where this machine's registry settings apply. */
async function buildImage(): Promise<void> {
  const context = join(folder, "image");
  mkdirSync(context);
  writeFileSync(join(context, "Dockerfile"), DOCKERFILE);
  const pythonPackages = ["django<6", "gunicorn", "uvicorn", "starlette"];
  await Promise.all([
    spawnAsync(["npm", "install", "--prefix", context, "express@5"]),
    spawnAsync(["pip3", "install", "--target", join(context, "python"), ...pythonPackages]),
  ]);
  await spawnAsync(["docker", "build", "--tag", IMAGE, context]);
}

/** @returns the scheme and the address that the service sees */
async function visit(service: string, scheme: string, headers = {}): Promise<string> {
  const [get, port] =
    scheme === "https" ? [getByHttps, httpsPort()] : [getByHttp, portOf(lab, "httpPort")];
  const options = {
    host: "127.0.0.1",
    port,
    path: "/visitor.php",
    headers: { host: `${service}.test`, ...headers },
    agent: false,
    rejectUnauthorized: false,
  };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(options, resolve).on("error", reject);
  });
  return text(response);
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "behind-"));
  lab = await LabCheckout.create("e2e-forwarded");
  await buildImage();
  const [web, ...routed] = SERVICES;
  const routes = Object.fromEntries(routed.map((service) => [service, `${service}.test`]));
  await lab.configure("app", join(folder, "compose.yaml"));
  await lab.configure("appService", web);
  await lab.configure("routes", JSON.stringify(routes));
  await lab.configure("nodeCount", 1);
  await lab.configure("compareSeconds", 0);
  await lab.configure("httpsPort", httpsPort());
  await lab.configureSecret("tlsCertificate", createTestCertificate());
});
// The table's command for uvicorn reads an output, so both groups of tests need this deployment.
beforeAll(async () => {
  await deploy(false);
  balancerAddress = await lab.output("balancerAddress");
});
afterAll(async () => {
  await lab.pulumi("destroy", ...ONE_AT_A_TIME, "--stack", lab.stack);
  await lab.remove(PROJECT);
  rmSync(folder, { recursive: true });
});

test("each row of the table has a service", () => {
  expect(Object.keys(table)).toEqual(SERVICES);
});

describe("without the table's code", () => {
  test.each(SERVICES)("%s sees the balancer and HTTP", async (service) => {
    expect(await visit(service, "https")).toBe(`http ${balancerAddress}`);
  });
});

describe("with the table's code", () => {
  beforeAll(() => deploy(true));
  /** Connections from this host reach the balancer from the network's gateway. */
  const visitorAddress = () => planAddresses(String(lab.config.subnet)).gateway;

  test.each(SERVICES)("%s sees the visitor and HTTPS", async (service) => {
    expect(await visit(service, "https")).toBe(`https ${visitorAddress()}`);
  });

  test.each(SERVICES)("%s ignores the forwarding headers that a visitor sends", async (service) => {
    // The test acts as a proxy on the host, which appends the visitor's address.
    const headers = { "x-forwarded-for": "192.0.2.1, 192.0.2.2", "x-forwarded-proto": "https" };
    expect(await visit(service, "http", headers)).toBe("http 192.0.2.2");
  });
});

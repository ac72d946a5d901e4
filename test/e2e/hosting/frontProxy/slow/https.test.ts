/**
 * Sites with a valid certificate migrate from Docker Compose with `init` and `start`. Their visitors keep HTTPS.
 * existingProxies.test.ts has nginx, and Traefik with labels.
 */
import { execFile, execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { isOlder, readVersion } from "../../../../../hosting/compose/version";
import { findFreePortRange } from "../../../../../lib/checks/freePorts";
import { copyInstalledPackage } from "../../../../support/projects/installedPackage";
import { buildSubnetCommand } from "../../../../support/projects/freeSubnet";
import { eventually } from "../../../../support/lab/observe";
import { userEnvironment } from "../../../../support/projects/userEnvironment";
import { buildProxies, hasTraefik } from "../../../../support/engine/proxyImages";
import { readScript } from "../../../../support/servers/perl";

const REPOSITORY = "e2e-https.test";
/** scaling-lab recognizes a proxy by the name of its image. */
const imageOf = (proxy: string) => `${REPOSITORY}/${proxy}`;
const LISTEN =
  "listen 443 ssl; ssl_certificate /certs/site.pem; ssl_certificate_key /certs/key.pem";
const shop = { build: ".", expose: ["3000"] };
const certificate = "./certs:/certs:ro";

const tls = { certificates: [{ certFile: "/certs/site.pem", keyFile: "/certs/key.pem" }] };
const entryPoints = { all: { address: ":443" } };

interface Site {
  services: object;
  files: Record<string, string>;
}
/** @param ports the published ports that visitors use */
const SITES: Record<string, (ports: string[]) => Site> = {
  caddy: (ports) => ({
    services: {
      shop,
      proxy: {
        image: imageOf("caddy"),
        command: "caddy run --config /etc/caddy/Caddyfile",
        ports,
        volumes: [certificate, "./Caddyfile:/etc/caddy/Caddyfile"],
        depends_on: ["shop"],
      },
    },
    files: {
      Caddyfile:
        "shop.test {\n  tls /certs/site.pem /certs/key.pem\n  reverse_proxy shop:3000\n}\n",
    },
  }),
  "traefik-file": (ports) => ({
    services: {
      shop,
      // No `depends_on`: with it, Compose before 2.30 recreates the proxy once, and Traefik starts with its default
      // certificate.
      proxy: { build: "proxy", ports, volumes: [certificate] },
    },
    files: {
      "proxy/Dockerfile": `FROM ${imageOf("traefik")}\nCOPY traefik.yml /etc/traefik/\nCMD traefik\n`,
      "proxy/traefik.yml": JSON.stringify({
        entryPoints,
        providers: { file: { filename: "/etc/traefik/traefik.yml" } },
        tls,
        http: {
          routers: { shop: { rule: "Host(`shop.test`)", service: "shop", tls: {} } },
          services: { shop: { loadBalancer: { servers: [{ url: "http://shop:3000" }] } } },
        },
      }),
    },
  }),
  own: (ports) => ({
    services: { shop: { build: ".", ports, volumes: [certificate] } },
    files: {
      Dockerfile: `FROM ${imageOf("chat")}\nCOPY site /etc/nginx/conf.d/default.conf\nCMD ["nginx", "-g", "daemon off;"]\n`,
      site: `server { listen 80; ${LISTEN}; location / { return 200 "1 for itself"; } }`,
    },
  }),
};

let home: string;
let removeImages: () => Promise<unknown>;
async function run(command: string, folder = home): Promise<string> {
  const env = userEnvironment(home);
  const options = { cwd: folder, env, maxBuffer: 2 ** 26 };
  return (await promisify(execFile)("bash", ["-c", command], options)).stdout;
}

/** Sends a request that verifies the certificate. @returns the status and the body, or the error */
const read = (port: number) =>
  new Promise<string>((done) => {
    const ca = readFileSync(join(home, "certs/root.pem"));
    const target = {
      host: "127.0.0.1",
      port,
      servername: "shop.test",
      headers: { host: "shop.test" },
    };
    get({ ...target, ca, agent: false, timeout: 10_000 }, (response) => {
      let text = `${response.statusCode} `;
      response.on("data", (part: Buffer) => (text += part.toString()));
      response.on("end", () => done(text));
    }).on("error", (error: NodeJS.ErrnoException) => done(error.code ?? error.message));
  });

/** @returns the responses that visitors get while a command runs */
async function watch(port: number, command: string, folder: string): Promise<string[]> {
  const responses: string[] = [];
  const running = run(command, folder);
  let isOver = false;
  const stopWatching = () => {
    isOver = true;
  };
  running.then(stopWatching, stopWatching);
  while (!isOver) {
    responses.push(await read(port));
    await delay(100);
  }
  await running;
  return responses;
}

beforeAll(async () => {
  home = mkdtempSync(join(tmpdir(), "https-"));
  mkdirSync(join(home, "certs"));
  const openssl = (...args: string[]) =>
    execFileSync("openssl", args, { cwd: join(home, "certs"), stdio: "ignore" });
  const key = ["-newkey", "rsa:2048", "-nodes", "-days", "2"];
  openssl("req", "-x509", ...key, "-subj", "/CN=test", "-keyout", "root.key", "-out", "root.pem");
  const signed = [
    "-CA",
    "root.pem",
    "-CAkey",
    "root.key",
    "-addext",
    "subjectAltName=DNS:shop.test",
  ];
  openssl(
    "req",
    "-x509",
    ...key,
    "-subj",
    "/CN=shop.test",
    ...signed,
    "-keyout",
    "key.pem",
    "-out",
    "site.pem",
  );
  await run("chmod 644 certs/*");
  removeImages = await buildProxies(REPOSITORY, [
    "caddy",
    "chat",
    ...(hasTraefik ? ["traefik"] : []),
  ]);
  await copyInstalledPackage(home);
});
afterAll(async () => {
  await removeImages();
  rmSync(home, { recursive: true });
});

const names = Object.keys(SITES).filter((name) => hasTraefik || !name.startsWith("traefik"));

test.each(names)("visitors keep HTTPS: %s", async (name) => {
  const folder = join(home, `e2e-https-${name}`);
  const first = await findFreePortRange(folder, 2);
  const port = first + 1;
  const { files, services } = SITES[name]([`127.0.0.1:${first}:80`, `127.0.0.1:${port}:443`]);
  const allFiles = {
    "shop.pl": readScript("http.pl"),
    Dockerfile:
      'FROM debian:trixie-slim\nCOPY shop.pl /\nENV VERSION=1\nCMD ["perl", "/shop.pl", "--port=3000", "{VERSION} for {x-forwarded-for}"]\n',
    ...files,
    "compose.yaml": JSON.stringify({ services }),
  };
  for (const [file, text] of Object.entries(allFiles)) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  }
  await run("cp -r ../certs . && docker compose up --detach --build", folder);
  try {
    await eventually(async () => expect(await read(port)).toMatch(/^200 1 for/));
    const before = await read(port);
    const migrate = `npx scaling-lab init --yes && ${await buildSubnetCommand(folder)} && npx scaling-lab start`;
    const moved = await watch(port, migrate, folder);
    // The site is interrupted once. An old Compose also restarts a proxy with `depends_on`, as the manual says.
    const restartsProxy = name === "caddy" && isOlder(await readVersion(), "2.30");
    const outcomes = moved.map((response) => (response.startsWith("200 ") ? "." : "x")).join("");
    expect(outcomes).toMatch(restartsProxy ? /^\.+(x+\.+)?x*\.*$/ : /^\.+x*\.*$/);
    // No request fails because of the certificate.
    const expected = /^(200 1|50\d|ECONNRE)/;
    expect(moved.filter((response) => !expected.test(response))).toEqual([]);
    // Until its first health check, the balancer treats the relay as a visitor.
    await eventually(async () => expect(await read(port)).toBe(before));

    if (name === "own") return;
    const dockerfile = join(folder, "Dockerfile");
    writeFileSync(dockerfile, readFileSync(dockerfile, "utf8").replace("VERSION=1", "VERSION=2"));
    const updated = await watch(port, "npx pulumi up", folder);
    expect(updated.filter((response) => !/^200 [12]/.test(response))).toEqual([]);
    expect(await read(port)).toBe(before.replace("1", "2"));
  } finally {
    const down = "docker compose down --volumes --rmi local";
    await run(`npx scaling-lab clean --yes --volumes; ${down}`, folder);
  }
});

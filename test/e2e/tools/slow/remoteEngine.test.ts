/** A site on a server that this computer reaches by ssh. The server has other files, ports and addresses. */
import { execFileSync, spawn } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parse } from "yaml";
import { findFreePorts } from "../../../../lib/checks/freePorts";
import { LabCheckout, type LabHost } from "../../../support/lab/checkout";
import { eventually, names } from "../../../support/lab/observe";
import { expectFollowedLogs, whileRunning } from "../../../support/lab/whileRunning";
import { SshServer } from "../../../support/engine/sshServer";
import { readScript } from "../../../support/servers/perl";

const DOCKERFILE =
  'FROM debian:trixie-slim\nCOPY server.pl /\nCMD ["perl", "/server.pl", "hello"]\n';
const app = mkdtempSync(join(tmpdir(), "remote-app-"));

let server: SshServer;
let host: LabHost;
let lab: LabCheckout;
let startOutput: string;
beforeAll(async () => {
  server = await SshServer.start("remote");
  const ports = { httpPort: 80, statsPort: 1936, adminPort: 9999, nodePorts: 0 };
  const config = { ...ports, publishAddress: "0.0.0.0", nodeCapacity: 5 };
  host = { engine: server.nested.engine, dockerHost: server.dockerHost, config };
  lab = await LabCheckout.create("e2e-remote", host);
});
beforeAll(async () => {
  startOutput = (await lab.run("start")).output;
});
afterAll(async () => {
  try {
    await lab?.remove();
  } finally {
    await server?.remove();
    rmSync(app, { recursive: true });
  }
});

const preview = (...options: string[]) => lab.pulumi("preview", ...options, "--stack", lab.stack);

test("start prints an address that is reachable from this computer", async () => {
  expect(startOutput).toContain(`The site is up: http://${server.address}:80\n`);
  expect(await lab.output("url")).toBe(`http://${server.address}:80`);
  expect((await fetch(`http://${server.address}`)).status).toBe(200);
});

async function expectSuccess([command, ...args]: string[], printed: RegExp): Promise<void> {
  expect(await lab.run(command, ...args)).toEqual({
    code: 0,
    output: expect.stringMatching(printed) as string,
  });
}

test("the command status works", () =>
  expectSuccess(["status"], /No problems\. 2 of 2 nodes serve/));

test("the command logs works", () => expectSuccess(["logs", "--node", "s1"], / s1 /));

test("the command node adds and removes a node", async () => {
  await expectSuccess(["node", "add", "s9"], /s9 is in the balancer's rotation/);
  await expectSuccess(["node", "remove", "s9"], /Removed s9/);
});

test("the command repair works", () => expectSuccess(["repair", "--yes"], /^/));

test("the live page shows the nodes of the server", () =>
  whileRunning(lab, ["live"], /http:\S+/, async ([url]) => {
    const { body } = await fetch(new URL("/events", url));
    for await (const part of body!) {
      if (Buffer.from(part as Uint8Array).includes('"state":"serving"')) return;
    }
    throw new Error("the page has no node that serves");
  }));

test("the autoscaler reads the load and changes the site", () =>
  whileRunning(lab, ["autoscale", "--min", "3", "--max", "3"], /load \d+: 2 → 3 nodes; done in/));

test("logs follows more containers than sshd allows sessions for one login", async () => {
  await lab.scale(20);
  await expectFollowedLogs(lab, `http://${server.address}`, names(20));
  await lab.scale(3);
});

test("the preview is empty if DOCKER_HOST has another name for the same server", async () => {
  host.dockerHost = `ssh://root@${server.address}`;
  try {
    expect(await preview("--expect-no-changes")).toMatchObject({ code: 0 });
  } finally {
    host.dockerHost = server.dockerHost;
  }
});

test("a port that another program on the server uses is refused", async () => {
  await lab.configure("httpPort", 22);
  const { output } = await preview();
  await lab.configure("httpPort", 80);
  expect(output).toContain("httpPort: got 22, expected a free port (another program on this host");
});

test("for a site on the server's loopback address, start prints a working ssh tunnel command", async () => {
  // The port is also free on this computer, so the tunnel uses the same one.
  const { httpPort } = await findFreePorts(lab.stack);
  await lab.configure("httpPort", httpPort);
  await lab.configure("publishAddress", "127.0.0.1");
  const { output } = await lab.run("start");
  const [, command, url] = /^ {2}(ssh .*)\nThen its address is (.*)$/m.exec(output)!;
  const [ssh, ...args] = command.split(" ");
  // Without `env`, a child process gets the PATH from before the test, because Jest gives tests a copy of process.env.
  const tunnel = spawn(ssh, args, { stdio: "ignore", env: process.env });
  try {
    await eventually(async () => expect((await fetch(url)).status).toBe(200));
  } finally {
    tunnel.kill();
  }
});

test("init publishes the site on all addresses of the server, on ports that are free there", () => {
  const folder = mkdtempSync(join(tmpdir(), "remote-init-"));
  const program = join(folder, "node_modules/dynamic-scaling-lab");
  mkdirSync(program, { recursive: true });
  cpSync(lab.folder, program, {
    recursive: true,
    verbatimSymlinks: true,
    // npm ci would run in the copy if package-lock.json were newer than the installed packages.
    preserveTimestamps: true,
  });
  writeFileSync(join(folder, "Dockerfile"), "FROM debian:trixie-slim\nEXPOSE 80\n");
  const env = { ...process.env, DOCKER_HOST: server.dockerHost };
  try {
    const command = [join(program, "tools/pulumi/bin/scaling-lab"), "init", "--yes"];
    execFileSync(process.execPath, command, { cwd: folder, env });
    const { config } = parse(readFileSync(join(folder, "Pulumi.dev.yaml"), "utf8")) as {
      config: Record<string, unknown>;
    };
    const read = (key: string) =>
      Object.entries(config).find(([name]) => name.endsWith(`:${key}`))?.[1];
    expect(read("publishAddress")).toBe("0.0.0.0");
    expect(["adminPort", "nodePorts"].map(read)).toEqual([undefined, undefined]);
    // The deployed site uses some of the default ports.
    expect(read("httpPort")).toBeGreaterThan(20_000);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test("a compose file runs on the server, but a folder of this computer cannot be mounted there", async () => {
  const write = (source: string) => {
    const web = { build: ".", expose: ["8000"], volumes: [`${source}:/settings:ro`] };
    writeFileSync(join(app, "compose.yaml"), JSON.stringify({ services: { web } }));
  };
  writeFileSync(join(app, "server.pl"), readScript("http.pl"));
  writeFileSync(join(app, "Dockerfile"), DOCKERFILE);
  await lab.configure("app", join(app, "compose.yaml"));
  await lab.configure("publishAddress", "0.0.0.0");
  await lab.configure("httpPort", 80);
  write(".");
  expect((await preview()).output).toContain(
    `app: web mounts ${app}, which is on this computer, but not on the server`,
  );
  write("/etc/hostname");
  // Starts more nodes at once than sshd accepts concurrent logins.
  await lab.scale(12);
  expect(await (await fetch(`http://${server.address}`)).text()).toBe("hello");
});

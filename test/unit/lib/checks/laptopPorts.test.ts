/** The port checks on a laptop whose engine runs in a virtual machine. */
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer, type AddressInfo, type Server } from "node:net";
import { join } from "node:path";
import { LAB_LABEL } from "../../../../lib/engine/labels";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { Computer, type Hardware } from "../../../support/mocks/computer";
import { FakeEngine } from "../../../support/mocks/fakeEngine";
import { LAB } from "../../../support/data/labConfig";

const MAC: Hardware = { platform: "darwin" };

let computer: Computer;
let engine: FakeEngine;
let programs: Server[];
beforeEach(() => {
  computer = new Computer();
  programs = [];
});
afterEach(() => {
  computer.remove();
  engine.stop();
  for (const program of programs) program.close();
});

async function startEngine(...containers: object[]): Promise<void> {
  engine = await FakeEngine.start("1.45", {
    "/info": [200, { Name: "docker-desktop" }],
    "/containers/1/json": [200, containers[0]],
    "/networks": [200, []],
    "/containers/json": [200, containers],
    "/containers/json?all=true": [200, containers],
  });
}

const container = (State: string, ...ports: number[]) => ({
  Names: ["/other"],
  Labels: {},
  State,
  Ports: ports.map((PublicPort) => ({ IP: "127.0.0.1", PublicPort, Type: "tcp" })),
  Mounts: [],
  NetworkSettings: { Networks: {} },
});

/** Starts a local listener, and returns its port. */
async function listen(host = "127.0.0.1"): Promise<number> {
  const program = createServer().listen(0, host);
  programs.push(program);
  await once(program, "listening");
  return (program.address() as AddressInfo).port;
}

/** Makes `docker run` fail if it publishes port 80. */
const refusePort80 = (reason: string) =>
  computer.install(
    "bin/docker",
    `touch "$HOME/tried"; case "$*" in *127.0.0.1:80:*) echo "${reason}" >&2; exit 125;; esac`,
  );

/** @returns the problems and warnings, one per line */
function check(settings: Partial<LabConfig>, hardware?: Hardware, variables = {}): Promise<string> {
  const script = `
    const config = ${JSON.stringify({ ...LAB, adminAddress: "127.0.0.1", ...settings })};
    const lab = { config, topology: require("./lib/plan/planTopology").planTopology(config) };
    const recorded = require("./lib/state/stackState").parseStackState([], "test");
    const host = await require("./lib/checks/inspectHost").inspectHost(lab, { ...recorded, labId: "1f" });
    for (const problem of require("./lib/checks/checkPorts").checkPorts(lab, host)) console.log(problem);`;
  return computer.run(script, hardware, { DOCKER_HOST: engine.address, ...variables });
}

const DESKTOP = "ports are not available: exposing port TCP 127.0.0.1:80 -> 0.0.0.0:0:";

test.each([
  `${DESKTOP} connecting to /var/run/com.docker.vmnetd.sock: no such file or directory`,
  `${DESKTOP} bind: An attempt was made to access a socket in a way forbidden by its access permissions.`,
  "cannot expose privileged port 80: listen tcp4 127.0.0.1:80: bind: permission denied",
])("if port 80 is not allowed, the message names one command: %s", async (reason) => {
  await startEngine();
  refusePort80(reason);
  expect(await check({ httpPort: 80 })).toBe(
    "httpPort: got 80, expected another port (Docker may not open 127.0.0.1:80 here); " +
      "to choose another: npx pulumi config set httpPort 8088\n",
  );
});

test("in WSL, a port that a Windows program uses is refused", async () => {
  await startEngine();
  refusePort80(`${DESKTOP} bind: Only one usage of each socket address is normally permitted.`);
  expect(await check({ httpPort: 80 }, {}, { WSL_DISTRO_NAME: "Ubuntu" })).toContain(
    "another program on this host has 127.0.0.1:80; to see it: netstat.exe -ano",
  );
});

test("a container whose ports Docker Desktop lists as null is no conflict", async () => {
  await startEngine({ ...container("running"), Ports: null });
  computer.install("bin/docker", "");
  expect(await check({ httpPort: 80 })).toBe("");
});

test("if the ports cannot be probed, a warning says so", async () => {
  await startEngine();
  refusePort80("no space left on device");
  expect(await check({ httpPort: 80 })).toMatch(/^warning: .* cannot be checked.*no space left/);
});

test.each([
  ["containers publish all of them", container("running", 80, 8081, 8082, 8100, 8101)],
  ["a container is restarting", container("restarting")],
])("the ports are not probed if %s", async (_, other) => {
  await startEngine(other);
  refusePort80(DESKTOP);
  await check({ httpPort: 80 });
  expect(existsSync(join(computer.home, "tried"))).toBe(false);
});

test("on a Mac, the port of another program is refused although the engine accepts it", async () => {
  await startEngine();
  computer.install("bin/docker", "");
  const ports = { httpPort: await listen("0.0.0.0"), statsPort: await listen() };
  const output = await check({ ...ports, adminPort: await listen(), nodePorts: 0 }, MAC);
  expect(output).toContain(`has 127.0.0.1:${ports.httpPort}; to see it: sudo lsof`);
  expect(output).toContain(`has 127.0.0.1:${ports.statsPort}; to see it: sudo lsof`);
});

test("the port of the site's own node in a crash loop is no conflict", async () => {
  const nodePorts = await listen();
  const PortBindings = { "3000/tcp": [{ HostIp: "127.0.0.1", HostPort: String(nodePorts) }] };
  const node = { Id: "1", Labels: { [LAB_LABEL]: "1f" }, HostConfig: { PortBindings } };
  await startEngine({ ...container("restarting"), ...node });
  const output = await check({ httpPort: await listen(), nodeCount: 1, nodePorts }, MAC);
  expect(output).toContain("httpPort:");
  expect(output).not.toContain("nodePorts:");
});

test("on a Mac, the ports of programs and containers are not free", async () => {
  const ports = [await listen(), await listen(), await listen()];
  // A container publishes the second port, and the third is free.
  for (const program of programs.slice(1)) program.close();
  await startEngine(container("running", ports[1]));
  const script = `
    const { isFree } = require("./lib/checks/freePorts");
    for (const port of [${ports.join()}]) console.log(await isFree([port]));`;
  const output = await computer.run(script, MAC, { DOCKER_HOST: engine.address });
  expect(output).toBe("false\nfalse\ntrue\n");
});

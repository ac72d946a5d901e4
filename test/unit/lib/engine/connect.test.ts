import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { get, request, type Agent } from "node:http";
import { join } from "node:path";
import type Docker from "dockerode";
import { connectTo } from "../../../../lib/engine/connect";
import { runDocker } from "../../../../lib/engine/dockerCli";
import { poll } from "../../../../lib/engine/poll";
import { connectProgram } from "../../../../lib/engine/programSocket";
import { FakeEngine } from "../../../support/mocks/fakeEngine";

let engine: FakeEngine;
const { PATH } = process.env;

afterEach(() => {
  engine.stop();
  process.env.PATH = PATH;
});

const connect = (address = engine.address) => connectTo({ address, source: "the test" });

test.each([
  ["1.41", "v1.41"],
  ["1.99", "v1.45"],
])("an engine with API %s is called with %s, after a single ping", async (api, version) => {
  engine = await FakeEngine.start(api);
  const docker = connect();
  await docker.info();
  await docker.info();
  const call = `GET /${version}/info`;
  expect(engine.calls).toEqual(["GET /_ping", call, call]);
});

test("after a failed ping, the next call pings again", async () => {
  engine = await FakeEngine.start("1.41", { "/_ping": [503, { message: "starting" }] });
  const docker = connect();
  await expect(docker.info()).rejects.toThrow("starting");
  await expect(docker.info()).rejects.toThrow("starting");
  expect(engine.calls).toEqual(["GET /_ping", "GET /_ping"]);
});

test("starting a running container is not an error", async () => {
  engine = await FakeEngine.start("1.41", { "/start": [304] });
  await connect().getContainer("s1").start();
});

/** Replaces the program `ssh`. No test connects to another host. */
function writeSsh(address: string, script: string): Docker {
  writeFileSync(join(engine.folder, "ssh"), `#!/bin/sh\n${script}\n`);
  chmodSync(join(engine.folder, "ssh"), 0o755);
  process.env.PATH = `${engine.folder}:${PATH}`;
  return connect(address);
}

/** @returns a command that does what `docker system dial-stdio` does */
function writeRelay(): string {
  const relay = `const s = require("net").connect(${JSON.stringify(engine.socket)});
    process.stdin.pipe(s).on("close", () => process.exit()).pipe(process.stdout);`;
  writeFileSync(join(engine.folder, "relay.js"), relay);
  return `${process.execPath} ${engine.folder}/relay.js`;
}

test("an ssh:// engine is reached through one ssh process, which serves several calls", async () => {
  engine = await FakeEngine.start("1.41", { "/info": [200, { Name: "far" }] });
  const docker = writeSsh(
    "ssh://me@far.invalid:2222/run/docker.sock",
    `echo "$@" >> ${engine.folder}/arguments\nexec ${writeRelay()}`,
  );
  for (let i = 0; i < 3; i++) expect(await docker.info()).toEqual({ Name: "far" });
  expect(engine.connections).toBe(1);
  expect(readFileSync(join(engine.folder, "arguments"), "utf8")).toMatch(
    /^-o BatchMode=yes -o ControlMaster=auto .* -T -- ssh:\/\/me@far\.invalid:2222 docker --host 'unix:\/\/\/run\/docker\.sock' system dial-stdio\n$/,
  );
});

function awaitIdle(agent: Agent, count: number): Promise<number> {
  const countIdle = async () => Object.keys(agent.freeSockets).length;
  return poll(countIdle, (idle) => idle === count, { everyMs: 20, withinMs: 20_000 });
}

test.each([
  { name: "local", open: () => connect() },
  { name: "remote", open: () => writeSsh("ssh://far.invalid", `exec ${writeRelay()}`) },
])(
  "an idle $name connection ends before Docker's limit, but a slow call does not",
  async ({ open }) => {
    engine = await FakeEngine.start("1.41");
    const { agent } = open().modem as unknown as {
      agent: Agent & { options: { timeout: number } };
    };
    expect(agent.options.timeout).toBeLessThan(300_000);
    agent.options.timeout = 50;
    get({ agent }, (response) => response.resume());
    await once(agent, "free");

    const slow = request({ agent }, (response) => response.resume());
    await once(slow, "timeout", { signal: AbortSignal.timeout(20_000) });
    slow.end();
    await once(agent, "free");
    expect(engine.connections).toBe(1);
    expect(await awaitIdle(agent, 0)).toBe(0);
  },
);

test("after a remote engine has closed an idle connection, the next call opens a new one", async () => {
  engine = await FakeEngine.start("1.41", { "/info": [200, { Name: "far" }] });
  const docker = writeSsh("ssh://far.invalid", `exec ${writeRelay()}`);
  const { agent } = docker.modem as unknown as { agent: Agent };
  await docker.info();
  expect(await awaitIdle(agent, 1)).toBe(1);
  engine.closeConnections();
  expect(await awaitIdle(agent, 0)).toBe(0);
  expect(await docker.info()).toEqual({ Name: "far" });
  expect(engine.connections).toBe(2);
});

test("closing a connection kills its process, even one that ignores SIGTERM", async () => {
  engine = await FakeEngine.start("1.41");
  writeSsh("", 'trap "" TERM; echo $$; exec sleep 30');
  const socket = connectProgram({ address: "ssh://far.invalid", source: "the test" });
  const pid = Number(String(await once(socket, "data")));
  socket.destroy();
  const isRunning = async () => spawnSync("sh", ["-c", `kill -0 ${pid}`]).status === 0;
  expect(await poll(isRunning, (runs) => !runs, { everyMs: 20, withinMs: 10_000 })).toBe(false);
});

test("a call that is aborted while it connects fails, and the process continues", async () => {
  engine = await FakeEngine.start("1.41", { "/info": [200, { Name: "far" }] });
  const docker = writeSsh("ssh://far.invalid", `exec ${writeRelay()}`);
  const { agent } = docker.modem as unknown as { agent: Agent };
  const aborted = get({ agent, signal: AbortSignal.abort() });
  await expect(once(aborted, "response")).rejects.toThrow("aborted");
  expect(await docker.info()).toEqual({ Name: "far" });
});

test("if ssh fails, the error has its message", async () => {
  engine = await FakeEngine.start("1.41");
  const docker = writeSsh(
    "ssh://far.invalid",
    "echo 'Host key verification failed.' >&2; exit 255",
  );
  await expect(docker.info()).rejects.toThrow(
    "the Docker engine at ssh://far.invalid (the test): Host key verification failed.",
  );
});

test("Docker's CLI also shares the login", async () => {
  engine = await FakeEngine.start("1.41");
  // If ssh exits before it got the request, Docker's CLI sometimes reports only a broken pipe.
  writeSsh("ssh://far.invalid", 'read -r request; echo "$@" >&2; exit 255');
  const env: NodeJS.ProcessEnv = { ...process.env, DOCKER_HOST: "ssh://far.invalid" };
  await expect(runDocker(["version"], { env })).rejects.toThrow("ControlMaster=auto");
});

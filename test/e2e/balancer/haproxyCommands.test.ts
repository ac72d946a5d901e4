/** Sends each kind of the configurator's commands to a real HAProxy: to its current worker, and to an old one. */
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runCanary } from "../../../images/ha/src/canary";
import { sendCommands } from "../../../images/ha/src/haproxyCli";
import {
  parseTable,
  readSessions,
  readWorker,
  reload,
} from "../../../images/ha/src/haproxyProcess";
import { countIdle, listWorkers } from "../../../images/ha/src/oldWorkers";
import { paths } from "../../../images/ha/src/paths";
import { closeSessions } from "../../../images/ha/src/removals";
import { changeServers } from "../../../images/ha/src/servers";
import { Successors } from "../../../images/ha/src/successors";
import { archiveOf } from "../../../lib/engine/archive";
import { buildImage } from "../../../lib/engine/build";
import { removeContainer } from "../../../lib/engine/remove";
import { RUNTIME_OPTIONS } from "../../../lib/haproxy/needsReload";
import { PROXY_PORTS } from "../../../lib/haproxy/ports";
import { renderUsers } from "../../../lib/haproxy/render";
import { engine } from "../../support/lab/checkout";
import { LAB } from "../../support/data/labConfig";
import { eventually, get } from "../../support/lab/observe";
import { renderFor } from "../../support/data/render";

const NAME = "e2e-haproxy-commands";
const MASTER_PORT = 9000;
const SCRIPT = "opt/configurator/no-healthy-node.lua";
/** HAProxy itself stands in for the node. */
const CONFIG = `${renderFor({ ...LAB, nodeCount: 1, serverTimeout: 600_000 }).replace(/server s1 \S+/, "server s1 127.0.0.1:3000")}
frontend app
  bind :3000
  timeout tarpit 10m
  http-request tarpit if { path /held }
  http-request return status 200
${renderUsers()}`;

const balancer = engine.getContainer(NAME);
const folder = mkdtempSync(join(tmpdir(), "haproxy-commands-"));
const sockets: Socket[] = [];
let httpPort: number;
let oldWorker: string;

const copy = (path: string, text: string) =>
  balancer.putArchive(archiveOf(path, text), { path: "/" });

function send(path: string, socket = connect(httpPort, "127.0.0.1")): Socket {
  sockets.push(socket.on("error", () => socket.destroy()));
  socket.resume().write(`POST ${path} HTTP/1.1\r\nhost: shop\r\ncontent-length: 0\r\n\r\n`);
  return socket;
}

const awaitSessions = (prefix: string, count: number) =>
  eventually(async () =>
    expect((await readSessions(prefix)).filter(({ server }) => server === "s1")).toHaveLength(
      count,
    ),
  );

// The old worker has an idle connection and an open request.
beforeAll(async () => {
  const context = join(__dirname, "../../support/haproxy");
  await buildImage({ folder: context, dockerfile: join(context, "Dockerfile") }, { name: NAME });
  await removeContainer(balancer);
  const ports = [PROXY_PORTS.http, MASTER_PORT].map((port) => `${port}/tcp`);
  await engine.createContainer({
    name: NAME,
    Image: NAME,
    Cmd: ["haproxy", "-W", "-S", `0.0.0.0:${MASTER_PORT}`, "-f", "/haproxy.cfg"],
    ExposedPorts: Object.fromEntries(ports.map((port) => [port, {}])),
    HostConfig: {
      PortBindings: Object.fromEntries(ports.map((port) => [port, [{ HostIp: "127.0.0.1" }]])),
    },
  });
  await copy("haproxy.cfg", CONFIG);
  await copy(SCRIPT, readFileSync(join(__dirname, "../../../images/ha/rootfs", SCRIPT), "utf8"));
  await balancer.start();
  const { Ports } = (await balancer.inspect()).NetworkSettings;
  const [http, master] = ports.map((port) => Number(Ports[port][0].HostPort));
  httpPort = http;
  Object.assign(paths, {
    master: { host: "127.0.0.1", port: master },
    statsFile: join(folder, "stats"),
  });
  await eventually(async () => expect(await readWorker()).toBeDefined());
  await once(send("/"), "data");
  send("/held");
  await awaitSessions("@1", 1);
  await reload();
  [, oldWorker] = await listWorkers();
});
afterAll(async () => {
  for (const socket of sockets) socket.destroy();
  await removeContainer(balancer);
  rmSync(folder, { recursive: true });
});

test.each([
  "show info",
  "show stat -1 4 -1",
  "show servers state",
  "show table rollout-pages",
  "show sess",
  "dump stats-file",
  "add map virt@switch until 1",
  "clear map virt@switch",
])("both workers accept: %s", async (command) => {
  for (const worker of ["@1", oldWorker])
    expect(await sendCommands([command, command], worker)).toHaveLength(2);
});

test.each([
  "set server nodes/s1 state maint",
  "set server nodes/s1 state drain",
  "set server nodes/s1 state ready",
  "set server nodes/s1 health down",
  "set server nodes/s1 health up",
  "disable health nodes/s1",
  "enable health nodes/s1",
  "shutdown sessions server nodes/s1",
])("only the current worker accepts: %s", async (command) => {
  expect(await sendCommands([command])).toEqual([""]);
  await expect(sendCommands([command], oldWorker)).rejects.toThrow("Proxy is disabled.");
});

test("the current worker adds and deletes a server, and the old one can use no new server", async () => {
  const add = "add server nodes/s2 127.0.0.1:3000";
  await sendCommands([add, "del server nodes/s2"]);
  await expect(sendCommands([add, "set server nodes/s2 state ready"], oldWorker)).rejects.toThrow(
    "haproxy refused",
  );
  await expect(sendCommands(["del server nodes/s1"], oldWorker)).rejects.toThrow("haproxy refused");
});

test.each([
  ["add map virt@none key secret", "@1", "undeclared"],
  ["show table none", "@1", "undeclared"],
  ["del server nodes/none", "@1", "gone"],
  ["shutdown session 0x1", "@1", "gone"],
  ["show info", "@!99999", "unavailable"],
  ["set server nodes/s1 state unknown", "@1", undefined],
])("%s to %s fails as %s", async (command, worker, failure) => {
  const message = expect.not.stringMatching(/secret|no response/) as string;
  await expect(sendCommands([command, "show info"], worker)).rejects.toMatchObject({
    failure,
    message,
  });
});

test("an old worker's idle connection counts until its next request, and only for that worker's nodes", async () => {
  expect([await countIdle(["s1"]), await countIdle(["spare1"])]).toEqual([1, 0]);
  await once(send("/", sockets[0]), "close");
  await eventually(async () => expect(await countIdle(["s1"])).toBe(0));
});

test("the open requests of a node can be cut in both workers", async () => {
  send("/held");
  for (const worker of ["@1", oldWorker]) {
    await awaitSessions(worker, 1);
    await closeSessions("s1", worker);
    await awaitSessions(worker, 0);
  }
});

test("a canary check that cannot route requests does not pass", async () => {
  await copy("haproxy.cfg", CONFIG.replace(/.*virt@successors.*/, ""));
  await reload();
  await get(httpPort);
  const check = { canaries: ["s1"], current: [], replaced: [], before: new Map(), seconds: 1 };
  const wait = { onProgress: () => undefined, signal: new AbortController().signal };
  await expect(
    runCanary({ ...check, onCounts: () => undefined }, new Successors(), wait),
  ).rejects.toThrow(
    /could not run: .*virt@successors[^]*compareSeconds 0; afterwards: .* rm compareSeconds/,
  );
});

const FURTHER_OPTIONS = [
  "pool-low-conn 2 on-marked-down shutdown-sessions on-marked-up shutdown-backup-sessions source 127.0.0.1",
  "proto h1 check-proto h1 ws h1 tfo no-tfo slowstart 1ms",
  "send-proxy no-send-proxy no-send-proxy-v2 send-proxy-v2 check-send-proxy proxy-v2-options crc32c",
  "hash-key addr pool-conn-name str(a) verify none init-addr last,libc,none",
];

test.each(FURTHER_OPTIONS)(
  "an added server has the settings that a reload gives it, with %s",
  async (options) => {
    const inherited =
      "maxconn 7 minconn 7 maxqueue 3 weight 9 addr 127.0.0.2 port 3001 pool-max-conn 5 no-backup";
    const own = `rise 2 fall 5 weight 4 backup id 9 cookie mine ${options}`;
    const before = CONFIG.replace(/^defaults\n/m, `$&  default-server ${inherited}\n`);
    const after = before.replace(/server s1 .*/, `$&\n  server s2 127.0.0.1:3000 ${own}`);
    const tested = [after, ...FURTHER_OPTIONS].join(" ").split(/\s/);
    expect(tested).toEqual(expect.arrayContaining([...RUNTIME_OPTIONS.keys()]));
    const readSettings = async () => {
      const [stat, state] = await sendCommands([
        "show stat nodes 4 -1",
        "show servers state nodes",
      ]);
      const statColumns =
        "svname sid addr slim qlimit uweight bck cookie check_rise check_fall src_ilim";
      return [
        ...statColumns.split(" ").map(parseTable(stat, ",")[1]),
        ...["srv_iweight", "srv_check_addr", "srv_check_port"].map(parseTable(state, " ")[1]),
      ].join(" ");
    };
    await copy("haproxy.cfg", before);
    await reload();
    await changeServers((await readWorker())!.servers, before, after);
    const added = await readSettings();
    await copy("haproxy.cfg", after);
    await reload();
    expect(added).toBe(await readSettings());
    expect(added).toBe("s2 9 127.0.0.1:3000 7 3 4 1 mine 2 5 5 4 127.0.0.2 3001");
  },
);

test("a reload with an invalid file is an error", async () => {
  await copy("haproxy.cfg", "nonsense\n");
  await expect(reload()).rejects.toThrow("Success=0");
});

import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { BASE_IMAGE } from "../../../lib/engine/image";
import { readLogs } from "../../../lib/engine/logs";
import { spawnAsync } from "../../../lib/engine/spawnAsync";
import { readStateFile } from "../../support/lab/balancer";
import { scenario } from "../../support/jest/scenario";
import { engine, LabCheckout } from "../../support/lab/checkout";
import { expectAgreement, pauseNode } from "../../support/lab/cluster";
import { expectConfig } from "../../support/lab/expectConfig";
import { controlService } from "../../support/lab/faults";
import { underLoad } from "../../support/traffic/load";
import {
  configOnDisk,
  eventually,
  get,
  identity,
  inContainer,
  listRespondingNodes,
  names,
  EVENTUALLY_TIMEOUT_MS,
  portOf,
  runHaproxyCommand,
  runningServers,
} from "../../support/lab/observe";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-lab");
  await lab.scale(3);
});
afterAll(() => lab.remove());

const port = (key: string) => portOf(lab, key);

test("the images that the first start builds early, before the Pulumi CLI is installed, match the site's", async () => {
  const list = async () => {
    const images = await engine.listImages({ filters: { reference: [`*lab-*:${lab.stack}`] } });
    return images.map(({ Id, RepoTags }) => [RepoTags, Id]).sort();
  };
  const before = await list();
  const build = `require("./tools/setup/earlyImages").prebuildImages("${lab.stack}")`;
  const args = ["--require", "./typescript.cjs", "--eval", build];
  execFileSync(process.execPath, args, { cwd: lab.folder });
  expect(before).toHaveLength(3);
  expect(await list()).toEqual(before);
});

interface Process {
  pid: number;
  user: string;
  command: string;
}

/** Lists the processes of a container from /proc, because the images have no ps. */
async function listProcesses(name: string): Promise<Process[]> {
  const script =
    'for p in /proc/[0-9]*; do echo "${p#/proc/} $(stat -c %U "$p") $(tr "\\0" " " <"$p/cmdline")"; done';
  const lines = (await inContainer(lab, name, "sh", "-c", script)).trim().split("\n");
  return lines
    .map((line) => /^(\d+) (\S+) (.+)$/.exec(line))
    .filter((match) => match !== null)
    .map(([, pid, user, command]) => ({ pid: Number(pid), user, command: command.trim() }))
    .filter(({ command }) => !command.startsWith("sh -c") && !command.startsWith("s6-supervise"));
}

const SERVICES: [container: string, user: string, command: RegExp][] = [
  ["s1", "webapp", /^node .*server\.js/],
  ["s1", "_serf", /^\/usr\/bin\/serf agent/],
  ["s1", "nobody", /^s6-log .*app:/],
  ["s1", "nobody", /^s6-log .*serf:/],
  ["ha", "haproxy", /^haproxy -W/],
  ["ha", "haproxy", /^node .*configurator\.js/],
  ["ha", "_serf", /^\/usr\/bin\/serf agent/],
  ["ha", "nobody", /^s6-log .*haproxy:/],
  ["ha", "nobody", /^s6-log .*configurator:/],
];

const TIMES =
  /\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+|\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d|\d\d\/[A-Z]\w\w\/\d{4}(:\d\d){3}/g;

scenario("the lab serves and logs after each of its processes was killed", (test) => {
  for (const [container, user, command] of SERVICES) {
    test.step(`in ${container}, user ${user}: process ${command} restarts after kill -9`, async () => {
      const find = async () => {
        const processes = await listProcesses(container);
        const matches = processes.filter((candidate) => command.test(candidate.command));
        // HAProxy's master and worker have the same command line. The master has the lower process id.
        return matches.sort((a, b) => a.pid - b.pid)[0];
      };
      const before = { process: await find(), container: await identity(lab, container) };
      expect(before.process.user).toBe(user);
      await inContainer(lab, container, "sh", "-c", `kill -9 ${before.process.pid}`);
      await eventually(async () => {
        const after = await find();
        expect(after.pid).not.toBe(before.process.pid);
        expect(after.user).toBe(user);
      });
      expect(await identity(lab, container)).toEqual(before.container);
    });
  }

  test.step("the balancer's container restarts after a kill, and serves without an update", async () => {
    const { Pid, StartedAt } = (await lab.container("ha").inspect()).State;
    // Docker takes `docker kill` for a deliberate stop, and process 1 ignores signals from inside its container.
    await spawnAsync([
      "docker",
      "run",
      "--rm",
      "--pid=host",
      BASE_IMAGE,
      "sh",
      "-c",
      `kill -9 ${Pid}`,
    ]);
    await eventually(async () => {
      expect((await identity(lab, "ha")).StartedAt).not.toBe(StartedAt);
      expect(await listRespondingNodes(lab, 3)).toEqual(names(3));
    });
  });

  test.step("after these kills, the lab serves as before", async () => {
    // The last killed processes may still be starting.
    await eventually(async () => expect(await listRespondingNodes(lab, 3)).toEqual(names(3)));
    await expectConfig(lab, 3);
  });

  test.step("docker logs shows every line once, with the name of its process and one timestamp", async () => {
    // HAProxy logs a server's changes. A killed application can be back before two of its checks have failed.
    await controlService(lab, "s1", "-d", "app");
    await eventually(async () => expect((await runningServers(lab)).s1).toMatch(/^DOWN/));
    await controlService(lab, "s1", "-u", "app");
    await eventually(async () => expect((await runningServers(lab)).s1).toBe("UP L7OK"));
    // HAProxy logs a request that it refuses.
    await sendRaw(port("httpPort"), "nonsense\r\n\r\n");
    const logs = async (name: string) => {
      const lines = (await readLogs(lab.container(name))).trimEnd().split("\n");
      expect(lines.filter((line) => line.match(TIMES)?.length !== 1)).toEqual([]);
      return lines.map((line) => line.replace(/^[-\d]+ [:.\d]+ +/, ""));
    };
    const prefixesOf = (lines: string[]) => new Set(lines.map((line) => line.split(": ")[0]));
    expect(prefixesOf(await logs("s1"))).toEqual(new Set(["app", "serf"]));
    // HAProxy logs this line only after it has responded.
    const balancer = await eventually(async () => {
      const lines = await logs("ha");
      expect(lines.filter((line) => line.includes('"<BADREQ>"'))).toHaveLength(1);
      return lines;
    });
    expect(prefixesOf(balancer)).toEqual(new Set(["haproxy", "configurator", "serf"]));
    const serverLines = balancer.filter((line) => line.includes("Server nodes/"));
    expect(new Set(serverLines.map((line) => line.split("nodes/")[0]))).toEqual(
      new Set(["haproxy: Server "]),
    );
  });
});

test.each([
  ["the admin CLI", "adminPort", 9999, "show info\n", "Name: HAProxy"],
  ["the statistics", "statsPort", 1936, "GET /metrics HTTP/1.0\r\n\r\n", "haproxy_process"],
])("the host can use %s, but nodes cannot", async (_what, key, internal, bytes, response) => {
  expect(await sendRaw(port(key), bytes)).toContain(response);
  const script = `
    const socket = require("net").connect(${internal}, "ha").on("error", () => console.log("refused"));
    socket.end(${JSON.stringify(bytes)});
    let answer = "";
    socket.on("data", (chunk) => (answer += chunk));
    socket.on("close", () => console.log("answer: " + answer));`;
  expect(await inContainer(lab, "s1", "node", "-e", script)).toMatch(/^(refused\n)?answer: \n$/);
});

/** How long an attack waits for data. The admin CLI would keep some of these connections open for 10 minutes. */
const ATTACK_TIMEOUT_MS = 1000;

/** Connects, sends bytes after `silenceMs`, and returns everything received until the connection closes. */
function sendRaw(
  targetPort: number,
  bytes: string,
  silenceMs = 0,
  timeoutMs = EVENTUALLY_TIMEOUT_MS,
): Promise<string> {
  return new Promise((resolve) => {
    let response = "";
    const socket = connect(targetPort, "127.0.0.1");
    socket.setEncoding("latin1").on("data", (chunk: string) => (response += chunk));
    // The server may also close the connection with a reset.
    socket.on("error", () => undefined).on("close", () => resolve(response));
    socket.on("timeout", () => socket.destroy());
    setTimeout(() => socket.setTimeout(timeoutMs).write(bytes), silenceMs);
  });
}

/** An HTTP request with a command for the admin CLI in its body. */
const withCommands = (line: string, header = "") =>
  `${line} HTTP/1.1\r\nHost: x\r\n${header}Content-Length: 30\r\n\r\n\ndisable server nodes/s2\n\n`;
const HUGE = "a".repeat(40_000);

test("if all nodes stall until gossip reports them as failed, a request waits for them", async () => {
  let response: ReturnType<typeof get>;
  await Promise.all(names(3).map((name) => pauseNode(lab, name)));
  try {
    await eventually(async () => {
      const failed = await inContainer(lab, "ha", "serf", "members", "-status=failed");
      expect(failed.match(/^s\d/gm)?.sort()).toEqual(names(3));
    });
    // The configurator removes a failed node within this time.
    await delay(3000);
    response = get(port("httpPort"));
    // Without a node, the balancer returns 503 after 6 s.
    await delay(7000);
  } finally {
    await Promise.all(names(3).map((name) => lab.container(name).unpause()));
  }
  expect((await response).status).toBe(200);
  expect(await expectAgreement(lab)).toEqual(names(3));
});

test("docker stop loses no GET even if the configurator reacts only after the node has exited", async () => {
  const stopNode = async () => {
    await lab.container("s2").stop();
    await eventually(async () => expect((await runningServers(lab)).s2).toMatch(/^DOWN/));
  };
  await controlService(lab, "ha", "-p", "configurator");
  try {
    expect((await underLoad(lab, stopNode, { postRate: 0 })).lost).toEqual([]);
  } finally {
    await controlService(lab, "ha", "-c", "configurator");
    await lab.container("s2").start();
  }
  await eventually(async () => expect(await listRespondingNodes(lab, 3)).toEqual(names(3)));
});

test("the admin CLI accepts commands, but rejects HTTP requests, which a web page could send", async () => {
  const attacks: [bytes: string, silenceMs?: number][] = [
    [withCommands("POST /;prompt;")],
    [withCommands("GET /;prompt;")],
    [withCommands("PUT /;prompt;")],
    // The silence is longer than a usual inspect-delay.
    [withCommands("POST /;prompt;"), 6000],
    [withCommands("POST /;prompt;", `X: ${HUGE}\r\n`)],
    [withCommands(`POST /;prompt;${HUGE}`)],
    // With DNS rebinding, a web page can use any word as the method.
    [withCommands("show /;prompt;")],
    [withCommands("show /;prompt;"), 6000],
    [withCommands(`show /;prompt;${HUGE}`)],
    ["PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\ndisable server nodes/s2\n\n"],
    ["\ndisable server nodes/s2\n\n"],
  ];
  const responses = await Promise.all(
    attacks.map(([bytes, silenceMs]) =>
      sendRaw(port("adminPort"), bytes, silenceMs, ATTACK_TIMEOUT_MS),
    ),
  );
  expect(responses).toEqual(attacks.map(() => ""));
  await eventually(async () =>
    expect(await runningServers(lab)).toEqual(
      Object.fromEntries(names(3).map((name) => [name, "UP L7OK"])),
    ),
  );

  const interactive = "prompt\nshow version\nquit\n";
  expect(await sendRaw(port("adminPort"), interactive)).toMatch(/^\n> \d+\.\d+\.\d+.*\n\n> /);
});

test("through the balancer, POST /delay is refused, because it would affect all clients", async () => {
  const post = async (to: number) => {
    const headers = { "content-type": "application/json" };
    const options = { method: "POST", headers, body: '{"delay": 0}' };
    return (await fetch(`http://127.0.0.1:${to}/delay`, options)).status;
  };
  expect(await post(port("httpPort"))).toBe(403);
  expect(await post(port("nodePorts"))).toBe(200);
});

test("a closed site shows its page to everyone but its owner, also after an update and a restart", async () => {
  const page = `<!doctype html>\n<p title='"'>100 %[src] {{back}} \\n soon 🚧</p>\r\n`;
  writeFileSync(join(lab.folder, "page.html"), page);
  const visit = () => get(port("httpPort"));
  const { output } = await lab.run("close", "page.html");
  expect(await visit()).toEqual({ status: 503, body: page });
  await lab.container("ha").remove({ force: true });
  await lab.succeed("up", "--refresh", "--yes", "--skip-preview", "--stack", lab.stack);
  expect(await visit()).toEqual({ status: 503, body: page });
  await lab.container("ha").restart();
  await eventually(async () => expect(await visit()).toEqual({ status: 503, body: page }));

  const [link] = /http\S+/.exec(output)!;
  const { headers } = await fetch(link, { redirect: "manual" });
  const [cookie] = headers.get("set-cookie")!.split(";");
  expect((await fetch(new URL("/", link), { headers: { cookie } })).status).toBe(200);
  expect((await lab.run("status")).output).toContain("npx scaling-lab open");
  await lab.run("open");
  expect((await visit()).status).toBe(200);
});

test("the stats page requires the password, which appears in no output, log or state", async () => {
  const first = "correct horse: 1";
  const second = "battery staple~2";
  const readStatuses = (...passwords: string[]) =>
    Promise.all(
      ["", ...passwords].flatMap((password) => {
        const credentials = Buffer.from(`admin:${password}`).toString("base64");
        const header = password && `Authorization: Basic ${credentials}\r\n`;
        return ["/", "/metrics"].map(async (path) => {
          const response = await sendRaw(
            port("statsPort"),
            `GET ${path} HTTP/1.0\r\n${header}\r\n`,
          );
          return Number(response.split(" ")[1]);
        });
      }),
    );
  const shown: string[] = [];
  const hashes: string[] = [];
  const secretFiles = ["declaration.json", "users.cfg"].map(
    (file) => `/var/lib/configurator/${file}`,
  );
  const apply = async (...options: string[]) => {
    const args = ["up", "--diff", "--yes", "--skip-preview", ...options, "--stack", lab.stack];
    shown.push(await lab.succeed(...args));
    const users = await readStateFile(lab, "users.cfg");
    hashes.push(/^userlist statistics\n {2}user admin password (\S+)\n/.exec(users)![1]);
  };

  await lab.configure("statsPassword", first);
  await apply();
  expect(shown[0]).toContain(
    "+   http-request auth realm statistics unless { http_auth(statistics) }",
  );
  expect(shown[0]).toMatch(/Resources:\n {4}~ 1 updated\n/);
  expect(await readStatuses(first, second)).toEqual([401, 401, 200, 200, 401, 401]);
  expect(await inContainer(lab, "ha", "stat", "-c", "%a %U", ...secretFiles)).toBe(
    "600 haproxy\n600 haproxy\n",
  );

  await lab.configure("statsPassword", second);
  // The refresh finds no other change.
  await apply("--refresh");
  expect(shown[1]).toMatch(/Resources:\n {4}~ 1 updated\n/);
  expect(await readStatuses(first, second)).toEqual([401, 401, 401, 401, 200, 200]);

  shown.push(
    await configOnDisk(lab),
    await lab.succeed("stack", "export", "--stack", lab.stack),
    readFileSync(join(lab.folder, `Pulumi.${lab.stack}.yaml`), "utf8"),
    JSON.stringify(await lab.container("ha").inspect()),
    await readLogs(lab.container("ha")),
  );
  for (const secret of [first, second, ...hashes]) {
    expect(shown.filter((text) => text.includes(secret))).toEqual([]);
  }
});

describe("an edit of the template", () => {
  const TEMPLATE = "lib/haproxy/haproxy.cfg.hbs";

  test("the preview refuses a wrong bind, and status notices a port that does not listen", async () => {
    const undo = lab.edit(TEMPLATE, /bind :.*/, "bind :8080");
    const preview = await lab.pulumi("preview", "--stack", lab.stack).finally(undo);
    expect(preview.output).toContain(`${TEMPLATE}: no frontend listens for visitors on port 80`);
    expect(preview.code).not.toBe(0);

    await runHaproxyCommand(lab, "disable frontend localnodes");
    const status = await lab.run("status");
    await runHaproxyCommand(lab, "enable frontend localnodes");
    expect(status.output).toContain("HAProxy does not listen for visitors on port 80");
    expect(status.code).toBe(1);
  });

  test("an extra server is no node, and stays until its line is removed, which appears as a text diff", async () => {
    const ha = await identity(lab, "ha");
    const line = "  server sorry 127.0.0.1:8503 backup no-check\n";
    const undo = lab.edit(TEMPLATE, /^\{\{#each nodes/m, `${line}$&`);
    expect(await lab.scale(2)).not.toContain("not validated");
    expect(await runningServers(lab)).toHaveProperty("sorry", expect.stringMatching(/^no check/));
    expect((await lab.run("status")).output).toContain("No problems. 2 of 2 nodes serve.");
    undo();
    const diff = await lab.succeed("up", "--diff", "--yes", "--skip-preview", "--stack", lab.stack);
    expect(diff).toContain(`- ${line}`);
    expect(diff).toMatch(/Resources:\n {4}~ 2 updated\n {4}\d+ unchanged\n/);
    expect(await identity(lab, "ha")).toEqual(ha);
    expect(Object.keys(await runningServers(lab))).toEqual(["s1", "s2"]);
  });
});

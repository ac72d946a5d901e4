/** Which Docker provider plugins/docker-auto starts. Scripts replace Pulumi, Docker and the official provider. */
import { execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync } from "node:fs";
import { symlinkSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { buildProjectFiles } from "../../../../tools/init/files";
import { commandsIn } from "../../../support/manual/commandsIn";

const PLUGIN = resolve("plugins/docker-auto/pulumi-resource-docker");
const INSTALLED = "home/plugins/resource-docker-v5.2.0/pulumi-resource-docker";
const OFFICIAL = 'echo "official $1 $DOCKER_HOST $DOCKER_CERT_PATH"';

let folder: string;
/** What the engine says about itself, in response to every request. */
let engineInfo: object;
let engine: Server;
let plugin: string;
beforeEach(async () => {
  plugin = PLUGIN;
  engineInfo = { Version: "20.10.24" };
  folder = realpathSync(mkdtempSync(join(tmpdir(), "docker auto's ")));
  write("Pulumi.yaml", 'name: lab\nbackend: { url: "file://./.pulumi-state" }\n');
  writeScript("bin/pulumi", 'echo "$*" >>"$FOLDER/calls"; exit 1');
  engine = createServer((_, response) => response.end(JSON.stringify(engineInfo)));
  await once(engine.listen(join(folder, "engine")), "listening");
});
afterEach(() => {
  engine.close();
  rmSync(folder, { recursive: true });
});

function write(path: string, text: string, mode = 0o644): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text, { mode });
}
const writeScript = (path: string, script: string) => write(path, `#!/bin/sh\n${script}\n`, 0o755);

function writeState(stack: string, ...outputs: object[]): void {
  const resources = outputs.map((output) => ({
    type: "docker:index/network:Network",
    outputs: output,
  }));
  const state = { checkpoint: { latest: { resources } } };
  write(`.pulumi-state/.pulumi/stacks/lab/${stack}.json`, JSON.stringify(state));
}

const buildEnv = () => ({
  FOLDER: folder,
  PATH: [join(folder, "bin"), dirname(process.execPath), "/usr/bin", "/bin"].join(":"),
  PULUMI_HOME: join(folder, "home"),
  XDG_CACHE_HOME: join(folder, "cache"),
  DOCKER_CONFIG: folder,
  DOCKER_HOST: `unix://${folder}/engine`,
});

/** Starts the plugin from a parent with these arguments. @returns `fallback`, or the official provider's output */
async function start(args: string[] = [], extraEnv: NodeJS.ProcessEnv = {}): Promise<string> {
  const env = { ...buildEnv(), ...extraEnv };
  const parent = spawn("sh", ["-c", '"$0" 127.0.0.1:1; exit', plugin, ...args], {
    cwd: folder,
    env,
  });
  const [line] = (await once(createInterface(parent.stdout), "line")) as [string];
  const closed = once(parent, "close");
  parent.stdin.end();
  await closed;
  return /^\d+$/.test(line) ? "fallback" : line.trim();
}

test.each([INSTALLED, "bin/pulumi-resource-docker"])(
  "the official provider in %s",
  async (file) => {
    writeScript(file, OFFICIAL);
    expect(await start()).toBe(`official 127.0.0.1:1 unix://${folder}/engine`);
  },
);

test("a missing provider is downloaded", async () => {
  writeScript("download", OFFICIAL);
  writeScript(
    "bin/pulumi",
    `cd "$FOLDER" && mkdir -p ${dirname(INSTALLED)} && cp download ${INSTALLED}`,
  );
  expect(await start()).toMatch(/^official/);
});

test("after a failed download, the fallback is used, and the next command does not retry", async () => {
  // An interrupted installation does not count.
  writeScript(INSTALLED, OFFICIAL);
  write(`${dirname(INSTALLED)}.partial`, "");
  expect([await start(), await start()]).toEqual(["fallback", "fallback"]);
  const calls = readFileSync(join(folder, "calls"), "utf8");
  expect(calls).toBe("plugin install resource docker 5.2.0\n");
});

test("a stack that the fallback has created keeps it, and the project's other stacks do not", async () => {
  writeScript(INSTALLED, OFFICIAL);
  writeState("old", {});
  writeState("mixed", { __meta: "" }, {});
  writeState("new", { __meta: "" });
  writeState("destroyed");
  const hash = createHash("sha1").update(join(folder, "Pulumi.yaml")).digest("hex");
  write(`home/workspaces/lab-${hash}-workspace.json`, '{ "stack": "organization/lab/old" }');
  const chosen = await Promise.all([
    start(["up"]),
    start(["up", "-s", "mixed"]),
    start(["up", "--stack=old"], { PULUMI_STACK: "new" }),
    start(["up", "--stack", "new"]),
    start(["up"], { PULUMI_STACK: "destroyed" }),
  ]);
  expect(chosen.map((line) => line.split(" ")[0]).join(" ")).toBe(
    "fallback fallback fallback official official",
  );
});

test("the selected stack is that of the project's backend, as Pulumi 3.256 records it", async () => {
  writeScript(INSTALLED, OFFICIAL);
  writeState("old", {});
  const stacks = { "https://api.pulumi.com": "me/lab/new", "file://./.pulumi-state": "old" };
  const hash = createHash("sha1").update(join(folder, "Pulumi.yaml")).digest("hex");
  write(`home/workspaces/lab-${hash}-workspace.json`, JSON.stringify({ stack: "new", stacks }));
  expect(await start(["up"])).toBe("fallback");
});

test("the official provider gets the engine and the certificates of the Docker context", async () => {
  writeScript(INSTALLED, OFFICIAL);
  write("tls/docker/cert.pem", "");
  writeScript(
    "bin/docker",
    `case "$*" in *TLSPath*) echo "$FOLDER/tls" ;; *) printf 'far\\ntcp://far.test:2376\\n' ;; esac`,
  );
  expect(await start([], { DOCKER_HOST: "", DOCKER_CONTEXT: "far" })).toBe(
    `official 127.0.0.1:1 tcp://far.test:2376 ${folder}/tls/docker`,
  );
});

test.each([
  ["28.2.2", "io.containerd.snapshotter.v1", "fallback"],
  ["28.3.0", "io.containerd.snapshotter.v1", "official"],
  ["29.0.1", "io.containerd.snapshotter.v1", "official"],
  ["26.1.5+dfsg1", "extfs", "official"],
])(
  "a new stack on Docker %s with the store %s gets the %s provider",
  async (Version, store, name) => {
    writeScript(INSTALLED, OFFICIAL);
    engineInfo = { Version, DriverStatus: [["driver-type", store]] };
    expect((await start()).split(" ")[0]).toBe(name);
  },
);

describe("a project from `init`", () => {
  const SCRIPT = ".scaling-lab/pulumi-resource-docker";
  beforeEach(() => {
    for (const { path, text } of buildProjectFiles("package", { name: "lab" })) {
      write(path, text, 0o755);
    }
    mkdirSync(join(folder, "node_modules"));
    symlinkSync(resolve("."), join(folder, "node_modules/package"));
    plugin = join(folder, SCRIPT);
    writeScript(INSTALLED, OFFICIAL);
  });

  test("uses the official provider, except for a stack that the fallback has created", async () => {
    writeState("old", {});
    expect(await start(["up", "--stack", "new"])).toMatch(/^official/);
    expect(await start(["up", "--stack", "old"])).toBe("fallback");
  });

  test("of an earlier version keeps the fallback until the manual's command has run", async () => {
    const script = readFileSync(plugin, "utf8");
    write(SCRIPT, script.replace("/docker-auto/", "/docker/"));
    expect(await start()).toBe("fallback");
    const command = commandsIn("CHANGELOG.md", "0.2.0").at(-1)!;
    execFileSync("sh", ["-ec", command], { cwd: folder });
    expect(await start()).toMatch(/^official/);
  });
});

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type Docker from "dockerode";
import { runInContainer } from "../../../../lib/engine/exec";
import { connectMachine } from "../../../../workshop/machines/project";
import { formatLoadResult } from "../../../support/traffic/load";
import { eventually } from "../../../support/lab/observe";
import { SwarmLab } from "../../../support/lab/swarmLab";

const DOCKERFILE = `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends python3
COPY server.py /
USER nobody
CMD ["python3", "/server.py"]
`;

/** The server exits immediately on SIGTERM, so only the balancers can prevent lost requests. */
const SERVER = `
import json, os, signal, socket
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, status):
        self.rfile.read(int(self.headers.get("content-length", 0)))
        body = json.dumps({"tag": socket.gethostname()}).encode()
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.answer(404 if self.path == "/missing" else 200)

    def do_POST(self):
        self.answer(404)

    def log_message(self, *_):
        pass

signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer(("0.0.0.0", int(os.environ["PORT"])), Handler).serve_forever()
`;

/** Declares the tests of an application without a Serf agent. They need a Swarm of three machines. */
export function testSwarmApp(): void {
  let swarm: SwarmLab;
  let folder: string;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), "swarm-app-"));
    writeFileSync(join(folder, "Dockerfile"), DOCKERFILE);
    writeFileSync(join(folder, "server.py"), SERVER);
    swarm = await SwarmLab.deploy("e2e-swarmapp", { app: folder, appPort: 8080 });
  });
  afterAll(async () => {
    await swarm?.lab.remove();
    rmSync(folder, { recursive: true });
  });

  const configure = (...args: string[]) =>
    swarm.lab.succeed("config", "set", ...args, "--stack", swarm.lab.stack);
  const up = () => swarm.lab.pulumi("up", "--yes", "--skip-preview", "--stack", swarm.lab.stack);

  async function findNode(name: string): Promise<Docker.Container> {
    const [where, id] = (await swarm.readTasks())[name].split(" ");
    return connectMachine(swarm.machines.find((machine) => machine.name === where)!).getContainer(
      id,
    );
  }

  /** Stops or kills a node's container, and waits until Swarm has started another one. */
  async function stopNode(name: string, stop: (container: Docker.Container) => Promise<unknown>) {
    const before = (await swarm.readTasks())[name];
    await stop(await findNode(name));
    await eventually(async () =>
      expect([before, "nowhere"]).not.toContain((await swarm.readTasks())[name]),
    );
  }

  /**
   * One node can get all requests. If a slow machine let them fill its accept queue, they would be lost even without a
   * balancer. So the open requests of all three ports have to fit into that queue.
   */
  const LOAD = { postRate: 5, maxOpen: 25 };

  /** Sends GETs and POSTs to the port of every machine during `work`. */
  async function withoutLoss(what: string, work: () => Promise<unknown>): Promise<void> {
    const results = await swarm.load(work, swarm.machines, LOAD);
    console.log([what, ...results.map(formatLoadResult)].join("\n"));
    // `docker stop` and `docker kill` both terminate this server at once, even between a response's headers and body.
    const lost = results.map((result) =>
      what.startsWith("docker") ? result.lostRetryable : result.lost,
    );
    expect(lost).toEqual([[], [], []]);
  }

  /** Like {@link withoutLoss}, but the load continues until all balancers use all nodes. */
  async function changeWithoutLoss(what: string, change: () => Promise<unknown>): Promise<void> {
    await withoutLoss(what, async () => {
      await change();
      await swarm.awaitAgreement();
    });
  }

  test.each<[string, () => Promise<unknown>]>([
    ["a scale-up", () => swarm.scale(3)],
    ["docker stop", () => stopNode("s1", (container) => container.stop())],
    ["docker kill", () => stopNode("s2", (container) => container.kill())],
  ])("%s loses no request", changeWithoutLoss);

  test("a new secret loses no request, and the application reads it as a non-root user", async () => {
    await changeWithoutLoss("a new secret", async () => {
      await swarm.lab.configureSecret("--path", "appSecrets.database", "nobody guesses this");
      await swarm.lab.up();
    });
    const read = await runInContainer(await findNode("s1"), ["cat", "/run/secrets/database"]);
    expect(read.stdout).toBe("nobody guesses this");
  });

  test("a scale-down loses no request", async () => {
    await swarm.startWith(3);
    await changeWithoutLoss("a scale-down", () => swarm.scale(2));
  });

  test("a version that does not start is undone, and its repair loses no request", async () => {
    await swarm.lab.configure("readyTimeout", 20);
    writeFileSync(join(folder, "Dockerfile"), `${DOCKERFILE}CMD ["false"]\n`);
    await withoutLoss("a broken version", async () => {
      expect((await up()).output).toContain("s1 keeps crashing: task: non-zero exit (1)");
    });
    expect((await swarm.command("status")).output).toContain("No problems. 2 of 2 nodes serve");

    await swarm.lab.configure("readyTimeout", 60);
    writeFileSync(join(folder, "Dockerfile"), DOCKERFILE);
    await withoutLoss("the repaired version", () => swarm.lab.up());
    await swarm.awaitAgreement();
  });

  test("up refuses a new appPort and a healthPath that returns 404, and changes nothing", async () => {
    const tasks = await swarm.readTasks();
    await configure("appPort", "8081");
    expect((await up()).output).toMatch(/appPort: got 8081, expected port 8080, because/);
    await configure("appPort", "8080");
    await configure("healthPath", "/missing");
    expect((await up()).output).toMatch(/healthPath: got "\/missing", .*returned 404/);
    swarm.lab.config.healthPath = "/healthy";
    await configure("healthPath", "/healthy");
    await swarm.lab.up();
    await swarm.awaitAgreement();
    expect(await swarm.readTasks()).toEqual(tasks);
  });

  test("if the first update failed because of healthPath, the next update can correct it", async () => {
    await swarm.lab.succeed("destroy", "--yes", "--skip-preview", "--stack", swarm.lab.stack);
    await configure("healthPath", "/missing");
    await swarm.lab.configure("readyTimeout", 20);
    expect((await up()).code).not.toBe(0);
    swarm.lab.config.healthPath = "/healthy";
    await configure("healthPath", "/healthy");
    await swarm.lab.configure("readyTimeout", 60);
    await swarm.lab.up();
    await swarm.awaitAgreement();
  });
}

/** New images, `update` and the autoscaler on a compose project whose images come from a registry. The tests share one site. */
import { setTimeout as delay } from "node:timers/promises";
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readLocalImageId } from "../../../../hosting/compose/outdated";
import { listMarks } from "../../../../rollout/imageMarks";
import { writeStackConfig } from "../../../../tools/stack/stackConfig";
import { autoscaleTo } from "../../../support/lab/autoscaler";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import { eventually, portOf, runningServers } from "../../../support/lab/observe";
import { Registry } from "../../../support/engine/registry";
import { buildServiceCommand } from "../../../support/servers/perl";
import { scenario } from "../../../support/jest/scenario";

const STACK = "e2e-timer";
const PROJECT = "e2e-timer-shop";

let lab: LabCheckout;
let registry: Registry;
let folder: string;

const docker = (...words: string[]) => execFileSync("docker", words, { encoding: "utf8" });
const nameOf = (image: string) => `${registry.address}/${image}`;
const push = (image: string, version: string, ...lines: string[]) =>
  registry.push(image, ["FROM debian:trixie-slim", `ENV VERSION=${version}`, ...lines].join("\n"));
const inspect = (service: string) => engine.getContainer(`${PROJECT}-${service}-1`).inspect();
const read = async (path = "/") =>
  (await fetch(`http://127.0.0.1:${portOf(lab, "httpPort")}${path}`)).text();
const setEnv = (...words: string[]) => lab.succeed("config", ...words, "--path", "--stack", STACK);

/** Runs `update`. @returns its output */
async function update(expectedCode = 0): Promise<string> {
  const { code, output } = await lab.run("update");
  if (code !== expectedCode) throw new Error(`update exited with ${code}:\n${output}`);
  return output;
}

/** When each container of the site was started, by its name. */
async function readStarts(): Promise<Record<string, string>> {
  const containers = await engine.listContainers({ all: true, filters: { name: [`^/${STACK}-`] } });
  const starts = containers.map(async ({ Id }) => {
    const { Name, State } = await engine.getContainer(Id).inspect();
    return [Name.replace(new RegExp(`^/(${PROJECT}|${STACK})-`), ""), State.StartedAt] as const;
  });
  return Object.fromEntries(await Promise.all(starts));
}

/** The names of the containers that `work` creates, starts or removes. */
async function listTouched(work: () => Promise<unknown>): Promise<string[]> {
  const before = await readStarts();
  await work();
  const after = await readStarts();
  const names = Object.keys({ ...before, ...after });
  return names.filter((name) => before[name] !== after[name]).sort();
}

function writeComposeFile(storeDigest: string, workerEnvironment = {}): void {
  const command = buildServiceCommand("http.pl", "{VERSION}");
  // Like a database, this command exits with 0 when it is stopped.
  const forever = ["sh", "-c", "trap 'exit 0' TERM; sleep infinity & wait"];
  const services = {
    web: {
      image: nameOf("shop:web"),
      command,
      expose: ["8000"],
      depends_on: {
        store: { condition: "service_started" },
        migrate: { condition: "service_completed_successfully" },
      },
    },
    api: { image: nameOf("shop:api"), pull_policy: "always", command, expose: ["8000"] },
    migrate: { image: nameOf("shop:web"), command: ["sh", "-c", 'test -z "$$BAD_MIGRATION"'] },
    tasks: { image: nameOf("shop:web"), command: forever },
    store: { image: `${nameOf("store:1")}@${storeDigest}`, command: forever },
    worker: { image: nameOf("worker"), command: forever, environment: workerEnvironment },
    built: { build: "built", command: forever },
  };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ name: PROJECT, services }));
}

let storeDigest: string;
beforeAll(async () => {
  lab = await LabCheckout.create(STACK);
  registry = await Registry.start(STACK);
  folder = mkdtempSync(join(tmpdir(), "timer-"));
  push("shop:web", "web1");
  push("shop:api", "api1");
  push("worker", "worker1");
  push("base", "base1");
  mkdirSync(join(folder, "built"));
  writeFileSync(join(folder, "built/Dockerfile"), `FROM ${nameOf("base")}\n`);
  storeDigest = push("store:1", "store1");
  writeComposeFile(storeDigest);
  await lab.configure("app", join(folder, "compose.yaml"));
  await lab.configure("appService", "web");
  await lab.configure("compareSeconds", 0);
  await lab.configure("nodeCapacity", 50);
  await setEnv("set", "routes.api", "/api");
  await lab.up();
});
afterAll(async () => {
  await lab.remove(PROJECT);
  registry.remove();
  rmSync(folder, { recursive: true });
});

test("a service that is pinned by digest is not updated, and a failed pull is an error", async () => {
  push("store:1", "store2");
  const touched = await listTouched(async () => {
    expect(await update()).toBe("No newer images\n");
    const output = await registry.whileDown(() => update(1));
    expect(output).toContain(`could not look for a newer ${nameOf("worker")}`);
    expect(output).not.toContain("No newer images");
  });
  expect(touched).toEqual([]);
});

scenario("new images are deployed as soon as nothing holds them back", (test) => {
  test.step("a new image is held back while there are undeployed changes, and deployed once they are gone", async () => {
    const previous = await readLocalImageId(nameOf("shop:web"));
    push("shop:web", "web2");
    const touched = await listTouched(async () => {
      await setEnv("set", "appEnv.A", "b");
      writeComposeFile(storeDigest, { B: "c" });
      expect(await update(1)).toMatch(/would also change (?=.*services)(?=.*s1)/);
      writeComposeFile(storeDigest);
      await setEnv("rm", "appEnv.A");
      await lab.configure("nodeMemory", 1);
      expect(await update(1)).toContain("nodeMemory");
      writeStackConfig(STACK, "nodeMemory", undefined, lab.folder);
    });
    expect(touched).toEqual([]);
    expect(await readLocalImageId(nameOf("shop:web"))).toBe(previous);

    docker("stop", `${PROJECT}-worker-1`);
    push("worker", "worker2");
    let output = "";
    const replaced = await listTouched(async () => {
      output = await update();
    });
    expect(replaced).toEqual(["migrate-1", "s1", "s2", "tasks-1"]);
    expect(output).toContain("worker is stopped");
    expect(output).toContain(`Updated to the new ${nameOf("shop:web")}\n`);
    expect(await read()).toBe("web2");
    // The previous image is kept for a rollback.
    expect(await readLocalImageId(previous!)).toBe(previous);
    // The worker does not count as a job that has finished.
    expect((await lab.run("status")).output).toMatch(/^worker is .*Exited \(0\)/m);
    docker("start", `${PROJECT}-worker-1`);
  });

  test.step("replaced images are removed, unless they have another tag", async () => {
    const first = (await inspect("worker")).Image;
    expect(await listTouched(update)).toEqual(["worker-1"]);
    expect(await readLocalImageId(first)).toBeUndefined();

    const second = (await inspect("worker")).Image;
    docker("tag", second, nameOf("worker:mine"));
    push("worker", "worker3");
    // Only one of the two updates gets the lock.
    await Promise.all([update(), update()]);
    expect((await inspect("worker")).Config.Env).toContain("VERSION=worker3");
    expect(await readLocalImageId(nameOf("worker:mine"))).toBe(second);
  });
});

test("an image whose migration fails reaches no node, and is not refused", async () => {
  const deployed = await read();
  expect(deployed).toMatch(/^web\d$/);
  push("shop:web", "web3", "ENV BAD_MIGRATION=1");
  const touched = await listTouched(async () => {
    const output = await update(1);
    expect(output).toContain("migrate");
    expect(output).not.toContain("is refused");
  });
  expect(touched).toEqual(["migrate-1"]);
  expect(await read()).toBe(deployed);
});

test("two bad images of one repository are tried once, and reported until fixed ones are pushed", async () => {
  const deployed = await read();
  expect(deployed).toMatch(/^web\d$/);
  push("shop:web", "web4", "RUN rm /usr/bin/perl");
  push("shop:api", "api2", "ENV CRASH=1");
  const both = /(?=[^]*shop:web \(\w+\) is refused)(?=[^]*shop:api \(\w+\) is refused)/;
  expect(await update(1)).toMatch(both);
  const touched = await listTouched(async () => {
    const output = await update();
    expect(output).toMatch(both);
    expect(output).not.toContain("No newer images");
  });
  expect(touched).toEqual([]);
  expect([await read(), await read("/api")]).toEqual([deployed, "api1"]);
  expect((await inspect("tasks")).Config.Env).toContain(`VERSION=${deployed}`);
  expect(await lab.run("status")).toEqual({
    code: 1,
    output: expect.stringMatching(both) as string,
  });

  const site = { namePrefix: `${STACK}-`, stack: STACK };
  const refused = await Promise.all((await listMarks(site)).map(readLocalImageId));
  expect(refused).toHaveLength(2);
  push("shop:web", "web5");
  push("shop:api", "api3");
  expect(await update()).not.toContain("is refused");
  expect([await read(), await read("/api")]).toEqual(["web5", "api3"]);
  expect((await inspect("tasks")).Config.Env).toContain("VERSION=web5");
  expect(await listMarks(site)).toEqual([]);
  for (const id of refused) expect(await readLocalImageId(id!)).toBeUndefined();
  await lab.succeed("preview", "--expect-no-changes", "--stack", STACK);
});

test("a pull and `up` deploy a new image with the same tag, and only to its services", async () => {
  const preview = (...args: string[]) => lab.succeed("preview", ...args, "--stack", STACK);
  push("shop:web", "web8");
  push("worker", "worker4");
  await preview("--expect-no-changes");

  docker("pull", "--quiet", nameOf("shop:web"));
  expect(await preview("--diff")).toMatch(/\+ outdated *: \[[^]*"web"/);
  expect(await listTouched(() => lab.up())).toEqual(["migrate-1", "s1", "s2", "tasks-1"]);
  expect(await read()).toBe("web8");

  docker("pull", "--quiet", nameOf("worker"));
  // Like `docker compose up`, and unlike `update`, this runs the job again.
  expect(await listTouched(() => lab.up())).toEqual(["migrate-1", "worker-1"]);
  await preview("--expect-no-changes");
});

test("only `--replace` builds an image on the newest base", async () => {
  push("base", "base2");
  expect(await listTouched(() => lab.up())).toEqual([]);
  const replace = ["--replace", "**ComposeImage::*"];
  await lab.succeed("up", "--yes", "--skip-preview", ...replace, "--stack", STACK);
  expect((await inspect("built")).Config.Env).toContain("VERSION=base2");
});

test("a node that hangs is restarted, also while a setting is not deployed", async () => {
  // Until this time has passed, the node may only be busy.
  const serverTimeout = 3000;
  await lab.configure("serverTimeout", serverTimeout);
  await lab.up();
  await setEnv("set", "appEnv.A", "b");
  await lab.container("s2").kill({ signal: "SIGSTOP" });
  await eventually(async () => expect((await runningServers(lab)).s2).toContain("DOWN"));
  await delay(serverTimeout);
  const touched = await listTouched(async () => {
    expect(await update()).toContain("restarts s2, because it fails its health check");
  });
  expect(touched).toEqual(["s2"]);
  expect((await runningServers(lab)).s2).toContain("UP");
  await setEnv("rm", "appEnv.A");
});

test("the autoscaler deploys no pulled image, and starts nothing that is stopped", async () => {
  const deployed = await read();
  expect(deployed).toMatch(/^web\d$/);
  push("shop:web", "web6");
  docker("pull", "--quiet", nameOf("shop:web"));
  docker("stop", `${PROJECT}-worker-1`);
  const added = await listTouched(async () =>
    expect(await autoscaleTo(lab, 3)).toContain("done in"),
  );
  expect(added).toEqual(["s3"]);
  expect((await lab.container("s3").inspect()).Config.Env).toContain(`VERSION=${deployed}`);

  await lab.container("s2").stop();
  const addedLater = await listTouched(async () =>
    expect(await autoscaleTo(lab, 4)).toContain("s2 does not run"),
  );
  expect(addedLater).toEqual(["s4"]);
  await eventually(async () => expect((await runningServers(lab)).s4).toContain("UP"));
  await lab.container("s2").start();
  const removed = await listTouched(async () =>
    expect(await autoscaleTo(lab, 2)).toContain("done in"),
  );
  expect(removed).toEqual(["s3", "s4"]);
});

test("update leaves alone what the owner has stopped, closed or removed", async () => {
  push("shop:web", "web7");
  const expectNothing = async (reason: string) => {
    const touched = await listTouched(async () => expect(await update()).toContain(reason));
    expect(touched).toEqual([]);
  };
  docker("stop", `${PROJECT}-store-1`);
  await expectNothing("is not updated, because web needs store");
  docker("start", `${PROJECT}-store-1`);

  await lab.container("s2").stop();
  await expectNothing("while nodes are stopped: s2");
  await lab.container("s2").start();

  expect(await lab.run("close")).toMatchObject({ code: 0 });
  await expectNothing("has been closed");

  expect(await lab.run("clean", "--yes")).toMatchObject({ code: 0 });
  await expectNothing("does not run");
  expect(await lab.leftovers()).toEqual([]);
});

/** Parts of the fallback Docker provider, against a fake engine. */
import { chmodSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { container, toCreateOptions } from "../../../../lib/provider/containers/container";
import { defineFallbackProvider } from "../../../../tools/offline/docker-provider/main";
import { buildImage, type BuildOptions } from "../../../../lib/engine/build";
import type { Context } from "../../../../lib/provider/resourceType";
import { FakeEngine } from "../../../support/mocks/fakeEngine";

const environment = { ...process.env };
let engine: FakeEngine;

beforeAll(async () => {
  const HostConfig = { Memory: 0, MemorySwap: -1, RestartPolicy: { Name: "no" } };
  const inspected = {
    Id: "sha256:1",
    Name: "/x",
    Config: {},
    HostConfig,
    NetworkSettings: { Networks: {} },
    State: { Running: true },
  };
  engine = await FakeEngine.start("1.41", { "/json": [200, inspected] });
  process.env.DOCKER_HOST = engine.address;
  process.env.PATH = `${engine.folder}:${process.env.PATH}`;
});
afterAll(() => {
  engine.stop();
  process.env = { ...environment };
});

test("an engine that cannot limit the memory causes no changes", async () => {
  const inputs = { image: "x", memory: 128, memorySwap: 128 };
  const refreshed = await container.read!(inputs, { id: "sha256:1" } as Context);
  expect(refreshed).toMatchObject({ memory: 128, memorySwap: 128 });
});

test("a program can declare a container of another kind, such as a database", () => {
  const inputs = {
    image: "redis",
    memory: 64,
    dnsSearches: ["example.org"],
    healthcheck: { tests: ["CMD", "redis-cli", "ping"], interval: "1m30s" },
    devices: [{ hostPath: "/dev/fuse" }],
    volumes: [{ hostPath: "/etc/redis", containerPath: "/etc/redis", readOnly: true }],
  };
  expect(toCreateOptions(container.check!(inputs, undefined) as typeof inputs)).toMatchObject({
    Healthcheck: { Test: inputs.healthcheck.tests, Interval: 90e9 },
    HostConfig: {
      Memory: 2 ** 26,
      DnsSearch: ["example.org"],
      Binds: ["/etc/redis:/etc/redis:ro"],
      Devices: [
        { PathOnHost: "/dev/fuse", PathInContainer: "/dev/fuse", CgroupPermissions: "rwm" },
      ],
    },
  });
  const unknown = { image: "x", gpus: "all", ports: [{ internal: 1, x: 1 }] };
  const message = /does not support .* gpus, ports\[0\]\.x; to use the official provider, run/;
  expect(() => container.check!(unknown, undefined)).toThrow(message);
});

test("a provider with another engine is refused", () => {
  const refuse = (host: string) =>
    defineFallbackProvider().refuse!("5.2.0", "dev", { version: "5.2.0", host });
  expect(refuse(`${engine.address}x`)).toContain("does not support host");
  expect(refuse(engine.address)).toBe(undefined);
});

/** Builds an image with a shell script instead of `docker`. */
function build(script: string, options: Partial<BuildOptions> = {}) {
  writeFileSync(join(engine.folder, "docker"), `#!/bin/sh\n${script}\n`);
  chmodSync(join(engine.folder, "docker"), 0o755);
  const steps: string[] = [];
  const files = { folder: engine.folder, dockerfile: "Dockerfile" };
  const done = buildImage(files, { name: "lab", ...options }, (step) => steps.push(step));
  return { steps, done };
}

test("build arguments reach Docker, but neither the list of processes nor the output", async () => {
  const args = { TOKEN: "s3cret word", HOME: "/home/node" };
  const { steps, done } = build('echo "#5 [1/2] $TOKEN, $*, $HOME"', { args });
  expect(await done).toBe("sha256:1");
  expect(steps).toEqual([expect.stringMatching(/^\[1\/2\] \$TOKEN, build .*--build-arg=TOKEN /)]);
  expect(steps[0]).toMatch(/--build-arg=HOME=/);
  expect(steps[0]).not.toMatch(/, \/home\/node$/);
});

test("a build gets the gossip key as a secret, and not as an argument that the image would show", async () => {
  const { steps, done } = build('echo "#5 [1/2] $*"', { secrets: { GOSSIP_KEY: "k3y" } });
  await done;
  expect(steps).toEqual([expect.stringContaining("--secret=id=GOSSIP_KEY,env=GOSSIP_KEY ")]);
  expect(steps[0]).not.toMatch(/build-arg|k3y/);
});

test("a failed build shows the failed step with its output, and advises no rebuild", async () => {
  const end = "------\n > [internal] load metadata for lab:\n0.1 gone\n------\nERROR: failed";
  const { done } = build(`echo '#1 [internal] load metadata for lab\n${end}' >&2; exit 1`);
  await expect(done).rejects.toHaveProperty("message", `build of lab failed:\n${end}`);
});

test("a cancelled build stops Docker and its plugins", async () => {
  const controller = new AbortController();
  const { done } = build("echo '#1 [1/2] RUN'; sleep 60", { signal: controller.signal });
  setTimeout(() => controller.abort(new Error("cancelled")), 200);
  await expect(done).rejects.toThrow("cancelled");
});

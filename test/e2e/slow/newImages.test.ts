/** Updates to newer images from a registry. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { engine, LabCheckout } from "../../support/lab/checkout";
import { get, portOf } from "../../support/lab/observe";
import { Registry } from "../../support/engine/registry";
import { buildServiceCommand } from "../../support/servers/perl";

const PROJECT = "e2e-images-shop";
const versionOf = (version: number) => `FROM debian:trixie-slim\nENV VERSION=${version}\n`;

let lab: LabCheckout;
let registry: Registry;
let folder: string;
const idOf = async (service: string) =>
  (await engine.getContainer(`${PROJECT}-${service}-1`).inspect()).Id;
const preview = () => lab.succeed("preview", "--diff", "--stack", lab.stack);

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-images");
  registry = await Registry.start("e2e-images");
  folder = mkdtempSync(join(tmpdir(), "images-"));
  for (const image of ["shop", "store", "base"]) registry.push(image, versionOf(1));
  mkdirSync(join(folder, "api"));
  writeFileSync(
    join(folder, "api/Dockerfile"),
    `FROM ${registry.address}/base\nRUN date > /made\n`,
  );
  const forever = ["sleep", "infinity"];
  const services = {
    web: {
      image: `${registry.address}/shop`,
      command: buildServiceCommand("http.pl", "--no-term-handler", "{VERSION}"),
      expose: ["8000"],
      depends_on: ["store"],
    },
    store: { image: `${registry.address}/store`, command: forever, stop_grace_period: "0s" },
    api: { build: "api", command: forever, stop_grace_period: "0s" },
  };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ name: PROJECT, services }));
  await lab.configure("app", join(folder, "compose.yaml"));
  await lab.configure("appService", "web");
  await lab.up();
});
afterAll(async () => {
  await lab.remove(PROJECT);
  registry.remove();
  rmSync(folder, { recursive: true });
});

test("`docker compose pull` and `up` deploy a new image with the same tag", async () => {
  const store = await idOf("store");
  const api = await idOf("api");
  expect(await preview()).not.toContain("outdated");
  registry.push("shop", versionOf(2));
  expect(await preview()).not.toContain("outdated");
  execFileSync("docker", ["compose", "pull", "--quiet", "web", "store"], { cwd: folder });

  expect(await preview()).toMatch(/\+ outdated *: \[\s*\+? *\[0\]: "web"\s*\]/);
  await lab.up();
  expect((await get(portOf(lab, "httpPort"))).body).toBe("2");
  expect(await preview()).not.toMatch(/outdated|to (update|replace)/);
  expect([await idOf("store"), await idOf("api")]).toEqual([store, api]);

  registry.push("store", versionOf(2));
  execFileSync("docker", ["compose", "pull", "--quiet", "store"], { cwd: folder });
  const change = await preview();
  expect(change).toContain('"store"');
  expect(change).not.toMatch(/ComposeNode|to replace/);
  await lab.up();
  expect(await idOf("store")).not.toBe(store);
  expect(await preview()).not.toMatch(/outdated|to (update|replace)/);
});

test("`--replace` builds an image without the cache, on the newest base", async () => {
  const read = async () => {
    const { Image } = await engine.getContainer(`${PROJECT}-api-1`).inspect();
    const { Config, RootFS } = await engine.getImage(Image).inspect();
    return { version: Config.Env, layer: RootFS.Layers?.at(-1) };
  };
  const before = await read();
  registry.push("base", versionOf(2));
  await lab.up();
  expect(await read()).toEqual(before);
  const replace = ["--replace", "**ComposeImage::*"];
  await lab.succeed("up", "--yes", "--skip-preview", ...replace, "--stack", lab.stack);
  const after = await read();
  expect(after.version).toContain("VERSION=2");
  expect(after.layer).not.toBe(before.layer);
});

/**
 * The resource types for images, on the real engine and without a site. Only the containerd image store deletes an image whose
 * name a build takes, and gives images that were built a digest.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readId } from "../../lib/compose/outdated";
import { readPlatform } from "../../lib/engine/connect";
import { gossipImage } from "../../plugins/lab/gossipImage";
import type { Context } from "../../plugins/resourceType";

const NAME = "e2e-image-types";
const context = { log: () => undefined, signal: new AbortController().signal } as never as Context;

const docker = (...words: string[]) =>
  execFileSync("docker", words, { encoding: "utf8", stdio: "pipe" }).trim();

let folder: string;
const write = (file: string, text: string) => writeFileSync(join(folder, file), text);

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "image-types-"));
  write("Dockerfile", `FROM debian:trixie-slim\nLABEL test=${NAME}\nCOPY app.txt /\n`);
  write("app.txt", "1");
});
afterEach(() => {
  const ids = docker("images", "--all", "--quiet", `--filter=label=test=${NAME}`).split("\n");
  for (const id of new Set(ids.filter(Boolean))) docker("rmi", "--force", id);
  rmSync(folder, { recursive: true });
});

/** Builds the folder as a user does. @returns the image's id */
async function buildManually(name: string, ...options: string[]): Promise<string> {
  docker("build", "--quiet", "--tag", name, ...options, folder);
  return (await readId(name))!;
}

test("the image with the gossip key takes the name, and the image of the nodes stays", async () => {
  const name = `${NAME}:dev`;
  const image = await buildManually(name);
  const dockerfile = join(folder, "Dockerfile");
  const __build = { context: folder, dockerfile, platform: await readPlatform(), args: {} };
  const inputs = { name, image, __build, __labId: NAME, __gossipKey: "a key" };
  const outputs = await gossipImage.apply!(inputs, context);
  expect(await readId(image)).toBe(image);
  expect(await readId(name)).toBe(outputs!.repoDigest);
  expect(docker("images", "--format={{.Tag}}", NAME)).toBe("dev");
  expect(await gossipImage.diff!(inputs, inputs)).toEqual({});
});

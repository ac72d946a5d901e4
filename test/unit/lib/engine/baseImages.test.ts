/** The images on which a build is based, and which of them are pulled again. */
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { listBasesOf, resolveServiceContexts } from "../../../../hosting/compose/bases";
import { listBases } from "../../../../lib/engine/baseImages";
import { buildImage } from "../../../../lib/engine/build";
import { FakeEngine } from "../../../support/mocks/fakeEngine";

test.each<[string, string, Record<string, string>, string[]]>([
  ["an image", "FROM node:24", {}, ["node:24"]],
  ["a platform", "FROM --platform=$BUILDPLATFORM node:24 AS build", {}, ["node:24"]],
  ["stages", "FROM node AS Build\nFROM build\nFROM scratch\nCOPY --from=0 /a /", {}, ["node"]],
  ["a copy", "FROM scratch\nCOPY --chown=1 --from=tools /a /", {}, ["tools"]],
  ["a mount", "FROM scratch\nRUN --mount=type=bind,from=tools,target=/t x", {}, ["tools"]],
  ["a default", 'ARG DEBIAN="debian:12"\nFROM ${DEBIAN}', {}, ["debian:12"]],
  ["an argument", "ARG DEBIAN=debian:12\nFROM ${DEBIAN}", { DEBIAN: "own" }, ["own"]],
  ["a tag", "ARG TAG\nFROM node:${TAG:-24}-slim", {}, ["node:24-slim"]],
  [
    "a default with a variable",
    "ARG V=24 OS=slim\nARG I=node:$V-$OS\nFROM $I",
    {},
    ["node:24-slim"],
  ],
  ["an argument of a stage", "ARG V=24\nFROM a\nARG V=20\nFROM node:$V", {}, ["a", "node:24"]],
  ["a comment", "FROM node\n# COPY --from=old /a /", {}, ["node"]],
  ["a heredoc", "FROM python\nRUN python <<EOF\nfrom os import path\nEOF", {}, ["python"]],
  ["an option of a command", "FROM caddy\nCMD caddy reverse-proxy --from=shop", {}, ["caddy"]],
  ["a trigger", "FROM scratch\nONBUILD COPY --from=tools /a /", {}, ["tools"]],
  ["a continued line", "FROM \\\n  node AS build\nFROM build", {}, ["node"]],
])("a Dockerfile with %s", (_what, text, args, expected) => {
  expect(listBases(text, args)).toEqual(expected);
});

test("another service as an additional context is its image", () => {
  const base = { build: { context: "/base" } };
  const build = {
    context: "/web",
    dockerfile_inline: "FROM common\nCOPY --from=node /a /",
    additional_contexts: { common: "service:base", files: "/files" },
  };
  const named = resolveServiceContexts(build, { name: "shop", services: { base, web: { build } } });
  expect(named.additional_contexts).toEqual({
    common: "docker-image://shop-base",
    files: "/files",
  });
  expect(listBasesOf(named)).toEqual(["node", "shop-base"]);
});

describe("`--replace` builds without the cache", () => {
  const environment = { ...process.env };
  const images = { Id: "sha256:1", RepoDigests: [] as string[] };
  const info = { DriverStatus: [] as string[][] };
  let engine: FakeEngine;
  beforeAll(async () => {
    engine = await FakeEngine.start("1.41", {
      "/info": [200, info],
      "/images/debian/json": [200, { ...images, RepoDigests: ["debian@sha256:2"] }],
      "/json": [200, images],
    });
    writeFileSync(join(engine.folder, "Dockerfile"), "FROM debian\nCOPY --from=own /a /");
    Object.assign(process.env, {
      DOCKER_HOST: engine.address,
      PATH: `${engine.folder}:${process.env.PATH}`,
    });
  });
  afterAll(() => {
    process.env = environment;
    engine.stop();
  });

  const containerdStore = ["driver-type", "io.containerd.snapshotter.v1"];
  const offline = /^the current debian stays in use, .*offline/;
  test.each<[string, string[], object, string, RegExp[]]>([
    ["pulls an image from a registry", ["Filesystem", "extfs"], {}, "pull build", [offline]],
    [
      "pulls it with the containerd image store",
      containerdStore,
      { Identity: { Pull: [{}] } },
      "image pull build",
      [offline],
    ],
    [
      "keeps an image that was built",
      containerdStore,
      { Identity: { Build: [{}] } },
      "image build",
      [],
    ],
    [
      "keeps an image whose origin neither the engine nor the registry confirms",
      containerdStore,
      { Id: "sha256:1" },
      "image buildx build",
      [/may have been built or imported.*offline/],
    ],
  ])("and %s", async (_what, status, inspected, commands, warned) => {
    info.DriverStatus = [status];
    const calls = join(engine.folder, "calls");
    const script = `#!/bin/sh
echo "$*" >>${calls}
case $1 in pull | buildx) echo offline; exit 1 ;; image) echo '${JSON.stringify([inspected])}' ;; esac`;
    writeFileSync(calls, "");
    writeFileSync(join(engine.folder, "docker"), script);
    chmodSync(join(engine.folder, "docker"), 0o755);
    const warnings: string[] = [];
    const warn = (message: string) => warnings.push(message);
    const files = { folder: engine.folder, dockerfile: join(engine.folder, "Dockerfile") };
    await buildImage(files, { name: "lab", isFresh: true, warn });
    const called = readFileSync(calls, "utf8").trim().split("\n");
    expect(called.map((call) => call.split(" ", 1)[0]).join(" ")).toBe(commands);
    expect(called.at(-1)).toContain("--no-cache");
    expect(called.slice(0, -1).every((call) => / debian(@sha256:1)?$/.test(call))).toBe(true);
    expect(warnings).toEqual(warned.map((pattern) => expect.stringMatching(pattern) as string));
  });
});

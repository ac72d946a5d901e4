/**
 * The resource types for images, on the real engine and without a site. Only the containerd image store deletes an
 * image when a build takes over its tag, and only that store gives locally built images a digest.
 */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { planImageGenerations } from "../../../../lib/checks/generations";
import { listLostImages } from "../../../../lib/checks/userImages";
import { nodesProjectOf } from "../../../../hosting/compose/nodeModel";
import { readLocalImageId } from "../../../../hosting/compose/outdated";
import { returnVolumes } from "../../../../hosting/compose/anonymousVolumes";
import { pullAgain } from "../../../../lib/engine/baseImages";
import { readPlatform } from "../../../../lib/engine/connect";
import { PROJECT_LABEL } from "../../../../lib/engine/labels";
import { planTopology } from "../../../../lib/plan/planTopology";
import { parseStackState } from "../../../../lib/state/stackState";
import { image as dockerImage } from "../../../../tools/offline/docker-provider/image";
import { defineComposeImage } from "../../../../hosting/resources/composeImage";
import { gossipImage } from "../../../../resources/gossipImage";
import { siteImage } from "../../../../hosting/resources/siteImage";
import type { Context } from "../../../../lib/provider/resourceType";
import { composeStarter } from "../../../../hosting/resources/starter";
import { defineRollingStep } from "../../../../rollout/resources/steps";
import { WaitingStages } from "../../../../rollout/resources/waitingStages";
import { LAB } from "../../../support/data/labConfig";
import { Registry } from "../../../support/engine/registry";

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
  return (await readLocalImageId(name))!;
}

/** Moves the tag to another image and deletes the previous one, which the classic store would keep until a prune. */
async function loseImage(name: string, id: string): Promise<void> {
  await buildManually(name, "--label=manual=true");
  if (await readLocalImageId(id)) docker("rmi", id);
}

test("the image with the gossip key takes over the tag, and the nodes' image is kept", async () => {
  const name = `${NAME}:dev`;
  const image = await buildManually(name);
  const dockerfile = join(folder, "Dockerfile");
  const __build = { context: folder, dockerfile, platform: await readPlatform(), args: {} };
  const inputs = { name, image, __build, __labId: NAME, __gossipKey: "a key" };
  const outputs = await gossipImage.apply!(inputs, context);
  expect(await readLocalImageId(image)).toBe(image);
  expect(await readLocalImageId(name)).toBe(outputs!.repoDigest);
  expect(docker("images", "--format={{.Tag}}", NAME)).toBe("dev");
  expect(await gossipImage.diff!(inputs, inputs)).toEqual({});
});

describe("an image that Compose builds", () => {
  async function deploy() {
    const inputs = await defineComposeImage().check!(
      {
        build: { context: folder },
        imageName: NAME,
        __service: "web",
        __project: NAME,
        __folder: folder,
      },
      undefined,
    );
    return { inputs, outputs: (await defineComposeImage().apply!(inputs, context))! };
  }

  test("changes only if a file that it contains changes", async () => {
    const first = await deploy();
    write("README.md", "hello");
    expect((await deploy()).outputs).toEqual(first.outputs);
    write("app.txt", "2");
    expect((await deploy()).outputs).not.toEqual(first.outputs);
  });

  test("keeps the container that `docker compose up` created, until its content changes", async () => {
    const web = { build: ".", image: NAME, command: "sleep 600", init: true, network_mode: "none" };
    write("compose.yaml", JSON.stringify({ name: NAME, services: { web } }));
    const compose = (...words: string[]) =>
      docker("compose", "--project-directory", folder, ...words);
    const up = () => {
      compose("up", "--detach");
      return compose("ps", "--quiet");
    };
    try {
      const original = up();
      await deploy();
      expect(up()).toBe(original);
      write("app.txt", "2");
      await deploy();
      expect(up()).not.toBe(original);
      expect(docker("images", "--quiet", "dynamic-scaling-lab-held")).toBe("");
    } finally {
      compose("down");
    }
  });

  test("is rebuilt with the same id after a manual build has taken over its tag", async () => {
    const { inputs, outputs } = await deploy();
    const diff = () => defineComposeImage().diff!(inputs, inputs, "web", outputs);
    expect(await diff()).toEqual({});
    await loseImage(NAME, outputs.repoDigest);
    expect(await diff()).toEqual({ imageName: "update" });
    expect((await deploy()).outputs).toEqual(outputs);
    expect(await diff()).toEqual({});
  });
});

describe("after a manual build has taken over the tag of an image in the state", () => {
  const topology = planTopology({ ...LAB, stack: NAME });
  const name = topology.images.ha;
  const urn = "urn:pulumi:dev::shop::docker:index/image:Image::database";
  let id: string;
  const readState = (site?: string) => {
    const outputs = { imageName: name, repoDigest: id };
    return parseStackState([{ urn, type: "docker:index/image:Image", outputs }], "dev", site);
  };
  beforeEach(async () => {
    id = await buildManually(name);
  });

  test("the site rebuilds its image", async () => {
    expect(await planImageGenerations(topology, readState())).toEqual({});
    await loseImage(name, id);
    expect(await planImageGenerations(topology, readState())).toEqual({ [name]: 1 });
  });

  test("the error names the command that rebuilds an image of your Pulumi program", async () => {
    expect(await listLostImages(readState("shop"))).toEqual([]);
    await loseImage(name, id);
    expect(await listLostImages(readState("shop"))).toEqual([
      expect.stringContaining(`pulumi up --replace '${urn}'`),
    ]);
    await expect(siteImage.check!({ name: id }, undefined)).rejects.toThrow(`image: got ${id}`);
  });

  test("a node's anonymous volumes are still handed back to Docker Compose", async () => {
    const labels = [
      `--label=${PROJECT_LABEL}=${NAME}`,
      `--label=com.docker.compose.project=${nodesProjectOf(NAME)}`,
      "--label=com.docker.compose.service=s1",
    ];
    const node = docker("create", ...labels, "--volume=/data", id);
    const readVolume = (container: string) =>
      docker("inspect", "--format={{(index .Mounts 0).Name}}", container);
    try {
      await buildManually(name, "--label=manual=true");
      await returnVolumes(NAME, "web", "s1");
      expect(readVolume(`${NAME}-web-1`)).toBe(readVolume(node));
    } finally {
      docker("rm", "--force", `${NAME}-web-1`);
      docker("rm", "--volumes", node);
    }
  });

  test.each([{ inPlace: true }, {}])("a rollout with %j does not start", async (order) => {
    await loseImage(name, id);
    const container = { name: `${NAME}-s1`, image: id };
    const step = {
      balancer: `${NAME}-ha`,
      versions: { s1: "new" },
      unrecorded: ["s1"],
      __labId: NAME,
      __arrived: [],
      __containers: {},
      __spares: { nodes: [{ name: "s1", container }], ...order },
    };
    const rollingStep = defineRollingStep(new WaitingStages(), composeStarter);
    await expect(rollingStep.apply!(step as never, context)).rejects.toThrow(
      /was removed during the update.* No node was replaced\. To try again: npx pulumi up$/,
    );
  });
});

describe("with a registry", () => {
  const versionOf = (version: number) =>
    `FROM debian:trixie-slim\nLABEL test=${NAME} version=${version}\n`;
  const readVersion = (name: string) =>
    docker("image", "inspect", "--format={{.Config.Labels.version}}", name);
  let registry: Registry;
  beforeAll(async () => {
    registry = await Registry.start(NAME);
  });
  afterAll(() => registry.remove());

  test("a push returns the digest reference with which other engines pull this version", async () => {
    const imageName = `${registry.address}/pushed:dev`;
    const login = { server: registry.address, username: "user", password: "password" };
    const dockerfile = join(folder, "Dockerfile");
    const inputs = { imageName, registry: login, build: { context: folder, dockerfile } };
    const { repoDigest } = (await dockerImage.apply!(inputs, context)) as { repoDigest: string };
    expect(repoDigest).toMatch(/^127\.0\.0\.1:\d+\/pushed@sha256:\w{64}$/);
    docker("pull", repoDigest);
    expect(await readLocalImageId(repoDigest)).toBe(await readLocalImageId(imageName));
  });

  test("a pulled image is updated to each newer version", async () => {
    const name = `${registry.address}/pulled`;
    registry.push("pulled", versionOf(1));
    docker("pull", name);
    const warn = jest.fn();
    for (const version of [2, 3]) {
      registry.push("pulled", versionOf(version));
      await pullAgain([name], { warn });
      expect(warn.mock.calls).toEqual([]);
      expect(readVersion(name)).toBe(String(version));
    }
  });

  test.each(["built", "imported"])(
    "an image that was %s locally is kept, even if the registry has one with the same name",
    async (origin) => {
      const name = `${registry.address}/${origin}`;
      registry.push(origin, versionOf(1));
      if (origin === "built") {
        await buildManually(name);
      } else {
        execFileSync("tar", ["--create", "--file=files.tar", "app.txt"], { cwd: folder });
        docker("import", `--change=LABEL test=${NAME}`, join(folder, "files.tar"), name);
      }
      const id = await readLocalImageId(name);
      const warn = jest.fn();
      await pullAgain([name], { warn });
      expect(await readLocalImageId(name)).toBe(id);
      expect(JSON.stringify(warn.mock.calls)).not.toContain("docker pull");
    },
  );
});

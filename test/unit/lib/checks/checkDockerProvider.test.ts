/** The program's check of the Docker provider, with a mocked Pulumi engine. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { checkDockerProvider } from "../../../../lib/checks/checkDockerProvider";
import type { Endpoint } from "../../../../lib/engine/endpoint";
import { findStateWriter, type DockerProvider } from "../../../../lib/state/dockerProvider";

const DEFAULT = { address: "unix:///var/run/docker.sock", source: "the default" };
let mockEndpoint: Endpoint;
jest.mock("../../../../lib/engine/endpoint", () => ({
  ...jest.requireActual<object>("../../../../lib/engine/endpoint"),
  chooseEndpoint: ({ DOCKER_HOST, PATH }: NodeJS.ProcessEnv) =>
    PATH ? mockEndpoint : { address: DOCKER_HOST },
}));

const folder = mkdtempSync(join(tmpdir(), "docker-provider-"));
process.env.PULUMI_NODEJS_ROOT_DIRECTORY = folder;
afterAll(() => rmSync(folder, { recursive: true }));
beforeEach(() => {
  mockEndpoint = DEFAULT;
});

async function check(writer: DockerProvider | undefined, running: DockerProvider, config = {}) {
  await pulumi.runtime.setMocks({
    newResource: () => ({ id: "", state: {} }),
    call() {
      if (running === "fallback") return {};
      throw Object.assign(new Error(), { details: "unrecognized data function (Invoke)" });
    },
  });
  pulumi.runtime.setAllConfig(config);
  return (await checkDockerProvider(writer)).join("\n");
}

test.each<[DockerProvider | undefined, DockerProvider, RegExp]>([
  [undefined, "official", /^$/],
  [undefined, "fallback", /^$/],
  ["official", "official", /^$/],
  ["official", "fallback", /^$/],
  ["fallback", "fallback", /^$/],
  ["fallback", "official", /would replace .*name: docker, path: \.\/plugins\/docker /],
])("a state written by %s, managed by the %s provider", async (writer, running, problems) => {
  expect(await check(writer, running)).toMatch(problems);
});

test("a provider host that differs from the nodes' engine is refused", async () => {
  const withHost = (host: string) => check("official", "official", { "docker:host": host });
  expect(await withHost("ssh://far")).toContain("export DOCKER_HOST=ssh://far");
  expect(await withHost(DEFAULT.address)).toBe("");
});

test.each([
  ["ssh://far", ["lab"], true],
  ["ssh://far", ["lab", "docker"], false],
  ["unix:///Users/me/.docker/run/docker.sock", ["lab"], false],
])("a context with %s and the plugins %j is refused: %s", async (address, names, isRefused) => {
  mockEndpoint = { address, context: "far", source: 'Docker context "far"' };
  const providers = names.map((name) => ({ name, path: "." }));
  writeFileSync(join(folder, "Pulumi.yaml"), JSON.stringify({ plugins: { providers } }));
  expect((await check("official", "official")).includes("ignores contexts")).toBe(isRefused);
});

test.each<[object | undefined, DockerProvider]>([
  [{ envs: [], __meta: "" }, "official"],
  [{ envs: { ciphertext: "v1:a:b" }, __meta: "" }, "official"],
  [{ envs: [] }, "fallback"],
  [{ envs: null, __meta: "" }, "fallback"],
  [undefined, "fallback"],
])("a container with the outputs %j belongs to the %s provider", (outputs, writer) => {
  const image = { type: "docker:index/image:Image", outputs: {} };
  expect(findStateWriter([image, { type: "docker:index/container:Container", outputs }])).toBe(
    writer,
  );
});

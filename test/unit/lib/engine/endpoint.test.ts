import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connectTo } from "../../../../lib/engine/connect";
import { chooseEndpoint } from "../../../../lib/engine/endpoint";

const config = mkdtempSync(join(tmpdir(), "docker-config-"));
const id = createHash("sha256").update("far").digest("hex");
const meta = join(config, "contexts", "meta", id);

beforeAll(() => {
  mkdirSync(meta, { recursive: true });
  const far = { Name: "far", Metadata: {}, Endpoints: { docker: { Host: "tcp://far:2376" } } };
  writeFileSync(join(meta, "meta.json"), JSON.stringify(far));
});

afterAll(() => rmSync(config, { recursive: true }));

const socket = { address: "unix:///var/run/docker.sock", source: "the default" };
const far = { address: "tcp://far:2376", source: 'Docker context "far"', context: "far" };

test.each([
  ["no setting", {}, undefined, socket],
  [
    "the default context",
    {},
    "default",
    { ...socket, source: 'Docker context "default"', context: "default" },
  ],
  ["the current context", {}, "far", far],
  ["DOCKER_CONTEXT", { DOCKER_CONTEXT: "far" }, "default", far],
  [
    "DOCKER_HOST, which has priority over a context",
    { DOCKER_HOST: "tcp://near:2375", DOCKER_CONTEXT: "far" },
    "far",
    { address: "tcp://near:2375", source: "DOCKER_HOST" },
  ],
])("the engine that is chosen by %s", (_, env, currentContext, endpoint) => {
  writeFileSync(join(config, "config.json"), JSON.stringify({ currentContext }));
  const { PATH } = process.env;
  expect(chooseEndpoint({ PATH, DOCKER_CONFIG: config, ...env })).toEqual(endpoint);
});

test("a Docker context that does not exist is an error", () => {
  const { PATH } = process.env;
  expect(() => chooseEndpoint({ PATH, DOCKER_CONFIG: config, DOCKER_CONTEXT: "gone" })).toThrow(
    /^context "gone": context not found.*; to list .*docker context ls$/,
  );
});

test.each([
  ["unix:///nowhere.sock", "connect ENOENT /nowhere.sock"],
  ["tcp://127.0.0.1:1", "connect: connection refused"],
  ["fd://", "the address must begin with unix://, npipe://, tcp:// or ssh://"],
])("if no engine responds at %s, the error shows address and reason", async (address, reason) => {
  const ping = connectTo(chooseEndpoint({ DOCKER_HOST: address })).ping();
  await expect(ping).rejects.toThrow(`the Docker engine at ${address} (DOCKER_HOST): `);
  await expect(ping).rejects.toThrow(reason);
});

test("certificates matter only with TLS, and the error names a missing one", async () => {
  const environment = { ...process.env };
  Object.assign(process.env, { DOCKER_HOST: "tcp://127.0.0.1:1", DOCKER_CERT_PATH: config });
  const ping = () => connectTo(chooseEndpoint(process.env)).ping();
  try {
    await expect(ping()).rejects.toThrow("connection refused");
    process.env.DOCKER_TLS_VERIFY = "1";
    await expect(ping()).rejects.toThrow(`open ${config}/ca.pem: no such file`);
  } finally {
    process.env = environment;
  }
});

test("if the user may not open the socket, the error message says how to get access", async () => {
  const docker = connectTo(chooseEndpoint({ DOCKER_HOST: "unix:///run/docker.sock" }));
  // Root can open every socket, so the test simulates the error.
  const denied = Object.assign(new Error("connect EACCES /run/docker.sock"), { code: "EACCES" });
  const modem = docker.modem as unknown as { buildRequest: (...args: unknown[]) => void };
  modem.buildRequest = (_options, _context, _data, done) =>
    (done as (error: Error) => void)(denied);
  await expect(docker.ping()).rejects.toThrow(
    "the Docker engine at unix:///run/docker.sock (DOCKER_HOST): connect EACCES /run/docker.sock; " +
      "add yourself to the group `docker` (`sudo usermod -aG docker $USER`, then log in again), or use sudo",
  );
});

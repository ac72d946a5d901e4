/** Like dockerPlugin.test.ts, for Swarm resources and services. The Swarm is one nested engine with a registry. */
import { REGISTRY, NestedEngine } from "../../../support/engine/nestedEngine";
import { listChanges, SmallProgram } from "../../../support/projects/smallProgram";

const PROGRAM = `
import * as pulumi from "@pulumi/pulumi";
import * as docker from "@pulumi/docker";
const { N = "2", X = "a", KEY = "a", SUBNET = "10.46.0" } = process.env;
const network = new docker.Network("network", {
  name: "rec-heig", driver: "overlay", attachable: true,
  ipamConfigs: [{ subnet: SUBNET + ".0/24", gateway: SUBNET + ".1" }],
}, { deleteBeforeReplace: true });
const image = new docker.Image("image", {
  imageName: "${REGISTRY}/rec/child:dev",
  registry: { server: "${REGISTRY}", username: "lab", password: pulumi.secret("passw0rd") },
  build: { context: "image", dockerfile: "image/Dockerfile", platform: "linux/amd64" },
});
const base64 = (text: string) => Buffer.from(text).toString("base64");
const key = new docker.Secret("key", {
  name: "rec-key-" + KEY, data: pulumi.secret(base64("s3cret-key " + KEY)),
}, { deleteBeforeReplace: false });
const config = new docker.ServiceConfig("config", { name: "rec-config", data: base64("text") });
class Service extends pulumi.CustomResource {
  constructor(name: string, inputs: object) {
    super("lab:index:SwarmService", name, inputs);
  }
}
const File = { UID: "0", GID: "0", Mode: 0o400 };
for (let i = 1; i <= Number(N); i++) new Service("s" + i, {
  name: "rec-s" + i, login: pulumi.secret({ username: "lab", password: "passw0rd" }),
  spec: {
    Mode: { Replicated: { Replicas: 1 } }, EndpointSpec: { Mode: "dnsrr" },
    UpdateConfig: { Order: "stop-first", Parallelism: 1, Monitor: 1e9, FailureAction: "pause" },
    TaskTemplate: {
      Networks: [{ Target: network.id, Aliases: ["members", "s" + i] }],
      ContainerSpec: {
        Image: image.repoDigest, Hostname: "s" + i, Env: ["X=" + X], StopGracePeriod: 1e9,
        Secrets: [{ SecretID: key.id, SecretName: key.name, File: { Name: "/etc/key", ...File } }],
        Configs: [{ ConfigID: config.id, ConfigName: config.name, File: { Name: "/etc/text", ...File } }],
      },
    },
  },
});
`;

let nested: NestedEngine;
let program: SmallProgram;
/** The variables of the deployed services and secret. */
let deployed: Record<string, string> = {};

beforeAll(async () => {
  nested = await NestedEngine.start("docker-plugin", ["debian:trixie-slim"]);
  await nested.startRegistry();
  await nested.engine.swarmInit({ ListenAddr: "127.0.0.1:2377", AdvertiseAddr: "127.0.0.1" });
  const dockerfile = 'FROM debian:trixie-slim\nCMD ["sleep", "infinity"]\n';
  program = await SmallProgram.create(
    { "index.ts": PROGRAM, "image/Dockerfile": dockerfile },
    { DOCKER_HOST: nested.dockerHost },
  );
  expect(await program.up()).toMatch(/\+ 7 created/);
});

afterAll(async () => {
  program?.remove();
  await nested?.remove();
});

test("a preview shows what changes in place and what is replaced, but no secret", async () => {
  expect(await program.preview()).toEqual([]);
  expect(await program.preview({ N: "3", X: "b" })).toEqual([
    "+ s3",
    '~ s1 [0]: "X=a" => "X=b"',
    '~ s2 [0]: "X=a" => "X=b"',
  ]);
  const shown = await program.run("preview --diff", { N: "1", KEY: "b" });
  expect(listChanges(shown)).toEqual([
    '+- key data: [secret] => [secret] name: "rec-key-a" => "rec-key-b"',
    "- s2",
    '~ s1 SecretID: <id> => [unknown] SecretName: "rec-key-a" => "rec-key-b"',
  ]);
  const secrets = ["s3cret-key", "passw0rd"].map((text) =>
    Buffer.from(text).toString("base64").slice(0, 8),
  );
  const texts = shown + (await program.run("stack export"));
  for (const secret of ["passw0rd", ...secrets]) expect(texts).not.toContain(secret);
});

test("an update changes the services, and then removes the old secret", async () => {
  deployed = { X: "b", KEY: "b" };
  const output = await program.up(deployed);
  expect(output).toMatch(/~ 2 updated\n\s*\+-1 replaced/);
  const secrets = await nested.engine.listSecrets();
  expect(secrets.map(({ Spec }) => Spec?.Name)).toEqual(["rec-key-b"]);
  expect(await program.preview(deployed)).toEqual([]);
});

test("a refresh finds services that were scaled or removed", async () => {
  const service = nested.engine.getService("rec-s1");
  const { Spec, Version } = (await service.inspect()) as {
    Spec: object;
    Version: { Index: number };
  };
  await service.update({ ...Spec, version: Version.Index, Mode: { Replicated: { Replicas: 3 } } });
  await nested.engine.getService("rec-s2").remove();
  expect(await program.refresh()).toEqual(["- s2", "~ s1 Replicas: 1 => 3"]);
  expect(await program.up(deployed)).toMatch(/\+ 1 created\n\s*~ 1 updated/);
});

test("a changed network replaces the services, which are deleted first", async () => {
  const output = await program.up({ ...deployed, SUBNET: "10.47.0" });
  expect(output).toMatch(/\+-3 replaced/);
});

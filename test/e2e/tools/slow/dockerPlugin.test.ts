/**
 * The Docker plugin makes the same changes as the official plugin 5.2.0. The expected changes were
 * recorded with the official plugin.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { findFreePortRange } from "../../../../lib/checks/freePorts";
import { connectDocker, isNotFound } from "../../../../lib/engine/connect";
import { runInContainer } from "../../../../lib/engine/exec";
import { listChanges, SmallProgram } from "../../../support/projects/smallProgram";

const PROGRAM = `
import * as pulumi from "@pulumi/pulumi";
import * as docker from "@pulumi/docker";
const { N = "2", X = "a", RESTART = "unless-stopped", MEMORY = "128", FIRST_PORT, THIRD = "3" } = process.env;
const network = new docker.Network("network", {
  name: "rec-heig", driver: "bridge", ipamConfigs: [{ subnet: "192.168.46.0/24", gateway: "192.168.46.1" }],
}, { deleteBeforeReplace: true });
const build = (name: string, args: Record<string, pulumi.Input<string>>) => new docker.Image(name, {
  imageName: "rec/" + name + ":dev", skipPush: true,
  build: { context: "images/" + name, dockerfile: "images/" + name + "/Dockerfile", platform: "linux/amd64", args },
});
const base = build("base", {});
const child = build("child", { BASE: base.imageName, BASE_ID: base.repoDigest });
for (let i = 1; i <= Number(N); i++) new docker.Container("s" + i, {
  name: "rec-s" + i, image: child.repoDigest, hostname: "s" + i, envs: ["X=" + X], restart: RESTART,
  networksAdvanced: [{ name: network.name, ipv4Address: "192.168.46." + (10 + i), aliases: ["node" + i] }],
  ports: i === 2 ? [] : [{ internal: 3000, external: Number(FIRST_PORT) + (i === 3 ? Number(THIRD) : i), ip: "127.0.0.1" }],
  memory: Number(MEMORY), memorySwap: Number(MEMORY), capabilities: { drops: ["ALL"], adds: ["CAP_KILL"] },
  uploads: [{ file: "/etc/lab/key", content: pulumi.secret("s3cret-key"), permissions: "0600" }],
});
const data = new docker.Volume("data");
const debian = new docker.RemoteImage("debian", { name: "debian:trixie-slim" });
const other = new docker.Container("other", {
  image: debian.imageId, wait: true, ports: [{ internal: 80 }],
  command: ["sh", "-c", "sleep 1; echo ready > /data/state; exec sleep infinity"],
  healthcheck: { tests: ["CMD", "test", "-e", "/data/state"], interval: "1s" },
  volumes: [{ volumeName: data.name, containerPath: "/data" }],
});
export const name = other.name;
export const port = other.ports.apply((ports) => ports![0].external);
`;
const BASE = "FROM debian:trixie-slim\nLABEL version=one\n";
const CHILD = 'ARG BASE\nFROM $BASE\nARG BASE_ID\nLABEL base=$BASE_ID\nCMD ["sleep", "infinity"]\n';

const docker = connectDocker();
let program: SmallProgram;

beforeAll(async () => {
  program = await SmallProgram.create(
    {
      "index.ts": PROGRAM,
      "images/base/Dockerfile": BASE,
      "images/base/.dockerignore": "Dockerfile\n",
      "images/child/Dockerfile": CHILD,
    },
    { FIRST_PORT: String(await findFreePortRange("rec", 4)) },
  );
  await program.up();
});

afterAll(async () => {
  await program.run("destroy --yes --skip-preview");
  program.remove();
  for (const name of ["rec/child:dev", "rec/base:dev"]) await docker.getImage(name).remove();
});

test("containers have the declared properties, and their generated name and port are outputs", async () => {
  const container = docker.getContainer("rec-s1");
  const { HostConfig, NetworkSettings } = await container.inspect();
  expect(HostConfig).toMatchObject({ CapAdd: ["CAP_KILL"], CapDrop: ["ALL"], Memory: 2 ** 27 });
  expect(NetworkSettings.Networks["rec-heig"].IPAddress).toBe("192.168.46.11");
  const script = "cat /etc/lab/key; stat -c %a /etc/lab/key; getent hosts node2";
  const { stdout } = await runInContainer(container, ["sh", "-c", script]);
  expect(stdout).toMatch(/^s3cret-key600\n192\.168\.46\.12 /);

  const outputs = await program.run("stack output --json");
  const { name, port } = JSON.parse(outputs) as { name: string; port: number };
  const other = await docker.getContainer(name).inspect();
  expect(other.State.Health?.Status).toBe("healthy");
  expect(other.NetworkSettings.Ports["80/tcp"][0].HostPort).toBe(String(port));
});

test("a preview shows what changes in place and what is replaced, but no secret", async () => {
  expect(await program.preview()).toEqual([]);
  const shown = await program.run("preview --diff", { N: "3", RESTART: "no", MEMORY: "64" });
  const update = `memory: 128 => 64 memorySwap: 128 => 64 restart: "unless-stopped" => "no"`;
  expect(listChanges(shown)).toEqual(["+ s3", `~ s1 ${update}`, `~ s2 ${update}`]);
  expect(shown).toMatch(/uploads *: \[secret\]/);
  expect(shown + (await program.run("stack export"))).not.toMatch(/s3cret-key/);
  const replacement = '+- s1 [0]: "X=a" => "X=b"';
  expect(await program.preview({ N: "1", X: "b" })).toEqual([replacement, "- s2"]);
});

test("a refresh finds stopped, removed and changed containers, and an update repairs them", async () => {
  for (const name of ["rec-s1", "rec-s2"]) await docker.getContainer(name).stop({ t: 0 });
  // Only s1 publishes a port. A stopped container has none, and adding one needs a new container.
  expect(await program.refresh()).toEqual([
    "~ s1 mustRun: true => false - ports:",
    "~ s2 mustRun: true => false",
  ]);
  expect(await program.preview()).toEqual([
    "+- s1 mustRun: false => true + ports:",
    "~ s2 mustRun: false => true",
  ]);
  await program.up();
  const { Id } = await docker.getContainer("rec-s1").inspect();
  await docker.getContainer(Id).update({ RestartPolicy: { Name: "no" } });
  await docker.getContainer("rec-s2").remove({ force: true });
  expect(await program.refresh()).toEqual(["- s2", '~ s1 restart: "unless-stopped" => "no"']);
  await program.up();
  const { HostConfig } = await docker.getContainer(Id).inspect();
  expect(HostConfig.RestartPolicy).toMatchObject({ Name: "unless-stopped" });
});

test("a changed base image rebuilds the images that use it, and replaces the containers", async () => {
  program.write("images/base/Dockerfile", BASE.replace("one", "two"));
  const changes = await program.preview();
  expect(changes).toMatchObject([
    "+- s1 image: <id> => [unknown]",
    "+- s2 image: <id> => [unknown]",
    expect.stringMatching(/^~ base .*contextDigest/),
    expect.stringMatching(/^~ child .*BASE_ID: <id> => \[unknown\]/),
  ]);
});

test("a failed build names the step and shows its output", async () => {
  program.write("images/child/Dockerfile", `${CHILD}RUN echo broken $((6*7)) && false\n`);
  const output = await program.up();
  expect(output).toMatch(/build of rec\/child:dev failed:[^]*\[2\/2\] RUN echo .*\n.*broken 42/);
  program.write("images/child/Dockerfile", CHILD);
});

test("a container that cannot start leaves nothing behind", async () => {
  // Deploys earlier changes, so that afterwards only the third container changes.
  await program.up();
  expect(await program.up({ N: "3", THIRD: "1" })).toMatch(
    /port is already allocated|address already in use/,
  );
  const isGone = docker
    .getContainer("rec-s3")
    .inspect()
    .then(() => false, isNotFound);
  expect(await isGone).toBe(true);
  expect(await program.run("stack export")).not.toMatch(/"pending_operations": \[/);
});

test("the plugin exits when Pulumi is killed", async () => {
  const folder = join(__dirname, "../../../../plugins/docker");
  const plugin = spawn(join(folder, "pulumi-resource-docker"), ["127.0.0.1:1"]);
  await once(plugin.stdout, "data");
  plugin.stdin.end();
  expect(await once(plugin, "exit")).toEqual([0, null]);
});

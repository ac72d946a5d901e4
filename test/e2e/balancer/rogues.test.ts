/** Attacks by a rogue member, with and without the gossip key, and by a compromised application. */
import { exec } from "node:child_process";
import { promisify } from "node:util";
import type Docker from "dockerode";
import { runInContainer } from "../../../lib/engine/exec";
import { readLogs } from "../../../lib/engine/logs";
import { archiveOf } from "../../../lib/engine/archive";
import { callConfigurator } from "../../../lib/haproxy/client";
import { scenario } from "../../support/jest/scenario";
import { awaitReconciliation, balancerName } from "../../support/lab/balancer";
import { LabCheckout } from "../../support/lab/checkout";
import { addressIn, expectAgreement } from "../../support/lab/cluster";
import {
  configOnDisk,
  eventually,
  inContainer,
  listRespondingNodes,
  renderPreviewedConfig,
} from "../../support/lab/observe";
import { testLivePage } from "./live.cases";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-rogue");
  await lab.up();
});
afterAll(() => lab.remove());

// These tests come first, because the page would show the rogue members.
describe("live", () => testLivePage(() => lab));

interface Rogue {
  node_name: string;
  advertise?: string;
  tags?: Record<string, string>;
  encrypt_key?: string;
}

/** Starts a Serf agent that does not belong to the lab, in the lab's network. */
async function startRogue(config: Rogue, host = 240): Promise<Docker.Container> {
  const container = await lab.host.engine.createContainer({
    Image: `${lab.config.namePrefix}lab-base:${lab.stack}`,
    Entrypoint: ["serf", "agent", "-config-file=/rogue.json"],
    HostConfig: { NetworkMode: `${lab.config.namePrefix}heig` },
    NetworkingConfig: {
      EndpointsConfig: {
        [`${lab.config.namePrefix}heig`]: { IPAMConfig: { IPv4Address: addressIn(lab, host) } },
      },
    },
  });
  const text = JSON.stringify({ retry_join: ["ha"], retry_interval: "1s", ...config });
  await container.putArchive(archiveOf("rogue.json", text), { path: "/" });
  await container.start();
  return container;
}

const key = async () => (await inContainer(lab, "ha", "cat", "/etc/serf/key")).trim();

async function membersOfHa(): Promise<string[]> {
  const json = await inContainer(lab, "ha", "serf", "members", "-format=json");
  const { members } = JSON.parse(json) as { members: { name: string; addr: string }[] };
  return members.map(({ name, addr }) => `${name} ${addr}`);
}

const asBackend = { role: "backend", origin: "hand" };

async function expectUntouched(): Promise<void> {
  expect(await configOnDisk(lab)).toBe(renderPreviewedConfig(lab, 2));
  expect((await inContainer(lab, "ha", "ls", "/nodes")).split("\n")).toEqual([
    "s1.yaml",
    "s2.yaml",
    "",
  ]);
  expect(await listRespondingNodes(lab, 2)).toEqual(["s1", "s2"]);
}

test.each([
  ["no key", undefined],
  ["a wrong key", Buffer.alloc(32, 7).toString("base64")],
])("an agent with %s does not become a member", async (_what, encrypt_key) => {
  const before = (await membersOfHa()).sort();
  const rogue = await startRogue({ node_name: "s7", tags: asBackend, encrypt_key });
  try {
    await eventually(async () => expect(await readLogs(rogue)).toMatch(/Join .*failed|joining/i));
    // After three attempts, a successful join would be visible.
    await eventually(async () => {
      const tries = (await readLogs(rogue)).match(/agent: joining/g) ?? [];
      expect(tries.length).toBeGreaterThanOrEqual(3);
    });
    expect((await membersOfHa()).sort()).toEqual(before);
    await expectUntouched();
  } finally {
    await rogue.remove({ force: true });
  }
});

const at = (host: number) => addressIn(lab, host);

/** Members that have the gossip key, but must not become nodes. */
const listRogues = (): [why: string, rogue: Rogue][] => [
  ...["s1\n server evil", "a b;c", "../x", 'a"},{"host":"x', "x".repeat(300)].map(
    (node_name): [string, Rogue] => ["an invalid host name", { node_name, tags: asBackend }],
  ),
  [
    "a tag that the decoder of the member list rejects",
    {
      node_name: "a b",
      tags: JSON.parse('{"__proto__":"x","role":"backend"}') as Rogue["tags"],
    },
  ],
  [
    "an address outside the subnet",
    { node_name: "s8", advertise: "10.99.99.99:7946", tags: asBackend },
  ],
  [
    "the address of a declared node",
    { node_name: "s7", advertise: `${at(12)}:7946`, tags: asBackend },
  ],
  ["the role of a balancer", { node_name: "hb", tags: { role: "balancer" } }],
];

scenario("members with invalid data", (test) => {
  test.step("members with the gossip key and invalid data do not become nodes", async () => {
    const encrypt_key = await key();
    const rogues = listRogues().map(([, rogue]) => rogue);
    const containers = await Promise.all(
      rogues.map((rogue, i) => startRogue({ ...rogue, encrypt_key }, 240 + i)),
    );
    try {
      await eventually(async () => {
        const outcome = await callConfigurator(balancerName(lab), { do: "cluster" });
        const members = "done" in outcome ? (outcome.cluster?.members ?? []) : [];
        const memberNames = members.map(({ name }) => name);
        expect(memberNames).toEqual(
          expect.arrayContaining(rogues.map(({ node_name }) => node_name)),
        );
      });
      await awaitReconciliation();
      await expectUntouched();
    } finally {
      // On SIGINT, an agent announces that it leaves. Otherwise the others would need 30 s to notice that it is gone.
      const leave = (container: Docker.Container) => container.kill({ signal: "SIGINT" });
      await Promise.all(containers.map((container) => leave(container).catch(() => undefined)));
      await Promise.all(containers.map((container) => container.wait()));
      await Promise.all(containers.map((container) => container.remove()));
    }
    // Other tests expect a cluster without these members.
    await eventually(async () => {
      const { members } = JSON.parse(
        await inContainer(lab, "ha", "serf", "members", "-status=alive", "-format=json"),
      ) as { members: { name: string }[] };
      expect(members.map(({ name }) => name).sort()).toEqual(["ha", "s1", "s2"]);
    });
  });

  test.step("serf.log has one line for each event, even if the name of a member has a line break", async () => {
    const lines = (await inContainer(lab, "ha", "cat", "/var/log/serf.log")).trim().split("\n");
    for (const line of lines) {
      expect(line).toMatch(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ\tmember-[a-z]+(\t[ -~]*){4}$/);
    }
    expect(lines.some((line) => line.includes("\ts1\\n server evil\t"))).toBe(true);
  });
});

test("a member with the name of a running node does not replace it", async () => {
  const container = await startRogue({
    node_name: "s1",
    tags: asBackend,
    encrypt_key: await key(),
  });
  try {
    await eventually(async () => {
      expect(await readLogs(lab.container("ha"))).toMatch(
        new RegExp(`serf: .*Name conflict for 's1' both ${at(11)}:7946 and ${at(240)}:7946`),
      );
    });
    await expectUntouched();
  } finally {
    await container.remove({ force: true });
  }
  expect(await expectAgreement(lab)).toEqual(["s1", "s2"]);
});

const asWebapp = (...command: string[]) =>
  runInContainer(lab.container("s1"), command, { user: "webapp" });

describe("the application's user", () => {
  const NO_TOKEN = /Authentication required/;
  const NO_FILE = /Permission denied/;

  test.each<[action: string, command: string[], error: RegExp]>([
    ["list the members", ["serf", "members"], NO_TOKEN],
    ["read the gossip key from the agent", ["serf", "keys", "-list"], NO_TOKEN],
    ["install another gossip key", ["serf", "keys", "-install", "A".repeat(43) + "="], NO_TOKEN],
    ["make its node leave", ["serf", "leave"], NO_TOKEN],
    ["list the members without the wrapper of serf", ["/usr/bin/serf", "members"], NO_TOKEN],
    [
      "list the members with a guessed token",
      ["/usr/bin/serf", "members", "-rpc-auth=guess"],
      /Invalid authentication token/,
    ],
    ["read the gossip key", ["cat", "/etc/serf/key"], NO_FILE],
    ["read the agent's secrets", ["cat", "/run/serf-secrets.json"], NO_FILE],
    ["read the agent's environment", ["sh", "-c", "cat /proc/[0-9]*/environ >/dev/null"], NO_FILE],
  ])("can't %s", async (_action, command, error) => {
    const { exitCode, stdout, stderr } = await asWebapp(...command);
    expect(stdout + stderr).toMatch(error);
    expect(exitCode).not.toBe(0);
  });
});

test("the gossip key and the agents' tokens appear in no command line, log, image, preview or state", async () => {
  const { engine } = lab.host;
  const containers = ["ha", "s1"];
  const images = ["base", "ha", "webapp"];
  const tokens = containers.map(async (name) => {
    const secrets = await inContainer(lab, name, "cat", "/run/serf-secrets.json");
    return (JSON.parse(secrets) as { rpc_auth: string }).rpc_auth;
  });
  const secrets = await Promise.all([key(), ...tokens]);
  expect(new Set(secrets.map((secret) => secret.length))).toEqual(new Set([44, 32]));
  const sources = await Promise.all([
    // The host also sees the processes of the containers.
    promisify(exec)("cat /proc/[0-9]*/cmdline 2>/dev/null; true", { maxBuffer: 2 ** 26 }),
    ...images
      .map((image) => engine.getImage(`${lab.config.namePrefix}lab-${image}:${lab.stack}`))
      .flatMap((image) => [image.history(), image.inspect()]),
    ...containers
      .map((name) => lab.container(name))
      .flatMap((container) => [readLogs(container), container.inspect()]),
    lab.succeed("preview", "--diff", "--refresh", "--stack", lab.stack),
    lab.succeed("stack", "export", "--stack", lab.stack),
  ]);
  const texts = sources.map((source) => JSON.stringify(source));
  for (const secret of secrets) expect(texts.filter((text) => text.includes(secret))).toEqual([]);
});

test("if another member forces a node to leave, the node returns by itself", async () => {
  await inContainer(lab, "s1", "serf", "force-leave", "s2");
  expect(await expectAgreement(lab)).toEqual(["s1", "s2"]);
});

test("if a process uses too much memory, only that process is killed, and the node still serves", async () => {
  const takeMebibytes =
    "for (const all = []; all.length < 650;) all.push(Buffer.alloc(2 ** 20, 1))";
  const startedAt = async () => (await lab.container("s1").inspect()).State.StartedAt;
  const before = await startedAt();
  const result = await asWebapp("node", "-e", takeMebibytes);
  expect(result).toEqual({ exitCode: 137, stdout: "", stderr: "" });
  expect(await expectAgreement(lab)).toEqual(["s1", "s2"]);
  expect(await listRespondingNodes(lab, 2)).toEqual(["s1", "s2"]);
  expect(await startedAt()).toBe(before);
});

test("root in a node has only the capabilities KILL, SETGID and SETUID", async () => {
  expect(await inContainer(lab, "s1", "grep", "CapBnd", "/proc/self/status")).toMatch(/\s0+e0$/m);
});

test("a setuid program does not give an application root privileges", async () => {
  await inContainer(lab, "s1", "install", "-m", "4755", "/usr/bin/id", "/tmp/setuid-id");
  const plain = await asWebapp("id", "-u");
  const setuid = await asWebapp("/tmp/setuid-id", "-u");
  await inContainer(lab, "s1", "rm", "/tmp/setuid-id");
  expect(plain.exitCode).toBe(0);
  expect(plain.stdout).not.toBe("0\n");
  expect(setuid).toEqual(plain);
});

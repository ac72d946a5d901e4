/** `npx scaling-lab machines`: several Docker engines on one host, connected to a Swarm, and the tests that need one. */
import { existsSync, readFileSync } from "node:fs";
import type Docker from "dockerode";
import { runInContainer } from "../../../../lib/engine/exec";
import { BASE_IMAGE } from "../../../../lib/engine/image";
import {
  connectMachine,
  listMachines,
  PASSWORD_FILE,
  REGISTRY,
  REGISTRY_USER,
  type SwarmMachine,
} from "../../../../workshop/machines/project";
import { engine } from "../../../support/lab/checkout";
import {
  removeMachines,
  expectNoMachines,
  portOf,
  runMachines,
} from "../../../support/engine/machines";
import { eventually, get } from "../../../support/lab/observe";
import { buildPerlCommand } from "../../../support/servers/perl";
import { testCommands } from "../../tools/slow/commands.cases";
import { testSwarmApp } from "./swarmApp.cases";

const BYSTANDER = "machine-of-a-user";
const NAMES = ["machine1", "machine2", "machine3"];

/** Objects on the engine before the test; undefined if the test found existing machines and stopped. */
let others: string[] | undefined;
let machines: SwarmMachine[] = [];
let printed: string;

beforeAll(async () => {
  await expectNoMachines();
  await engine.createVolume({ Name: BYSTANDER });
  others = await listObjects();
});
afterAll(async () => {
  await engine.getVolume(BYSTANDER).remove({ force: true });
  if (others !== undefined) await removeMachines(machines);
});

/** Runs `npx scaling-lab machines`. */
const run = (...args: string[]) => runMachines(machines, ...args);

/** The containers, networks and volumes whose names resemble those of the machines. Other tests change the rest. */
async function listObjects(): Promise<string[]> {
  const containers = await engine.listContainers({ all: true });
  const networks = await engine.listNetworks();
  const { Volumes } = await engine.listVolumes();
  return [
    ...containers.flatMap(({ Names }) => Names),
    ...networks.map(({ Id, Name }) => `${Name} ${Id}`),
    ...Volumes.map(({ Name }) => Name),
  ]
    .filter((name) => name.includes("machine"))
    .sort();
}

/** State of each machine in the Swarm, as the command prints it. */
async function readStates(): Promise<Record<string, string>> {
  const rows = (await run()).matchAll(/^(machine\d) +\w+ +\w+ +(\w+) /gm);
  return Object.fromEntries([...rows].map(([, name, state]) => [name, state]));
}
const everywhere = <T>(value: T) => Object.fromEntries(NAMES.map((name) => [name, value]));

const authconfig = () => ({
  username: REGISTRY_USER,
  password: readFileSync(PASSWORD_FILE, "utf8"),
  serveraddress: REGISTRY,
});

async function push(manager: Docker): Promise<string> {
  const repo = `${REGISTRY}/test/server`;
  await manager.getImage(BASE_IMAGE).tag({ repo, tag: "1" });
  const image = `${repo}:1`;
  const progress = await manager.getImage(image).push({ authconfig: authconfig() });
  await new Promise<void>((resolve, reject) =>
    manager.modem.followProgress(progress, (error) => (error ? reject(error) : resolve())),
  );
  return image;
}

async function createService(manager: Docker, image: string): Promise<void> {
  await manager.createService(authconfig(), {
    Name: "server",
    Mode: { Global: {} },
    EndpointSpec: {
      Mode: "dnsrr",
      Ports: [{ TargetPort: 80, PublishedPort: 80, PublishMode: "host" }],
    },
    TaskTemplate: {
      ContainerSpec: {
        Image: image,
        Command: buildPerlCommand("http.pl", "--port=80", "--no-term-handler", "{MACHINE}"),
        Env: ["MACHINE={{.Node.Hostname}}"],
      },
    },
  });
}

/** For each machine, whether its own server responds on the machine's host port. */
async function probeAll(): Promise<Record<string, boolean>> {
  const results = machines.map(async ({ name, url }) => {
    const { body } = await get(portOf(url));
    return [name, body === name] as const;
  });
  return Object.fromEntries(await Promise.all(results));
}

describe("with one machine,", () => {
  beforeAll(() => run("1"));
  testCommands(["swarm"], "other-e2e-swarm");
});

describe("with three machines,", () => {
  beforeAll(async () => {
    printed = await run("3");
    machines = await listMachines();
  });

  test("three machines are Ready in a Swarm, and the output contains no secret", async () => {
    expect(machines.map(({ name, state }) => `${name} ${state}`)).toEqual(
      NAMES.map((name) => `${name} running`),
    );
    expect(await readStates()).toEqual(everywhere("ready"));
    expect(printed).toContain(`export DOCKER_HOST=${machines[0].dockerHost}\n`);
    expect(printed).not.toContain(readFileSync(PASSWORD_FILE, "utf8"));
    expect(printed).not.toContain("SWMTKN");
  });

  test("the same command changes nothing the second time", async () => {
    const identify = () =>
      Promise.all(
        NAMES.map(async (name) => (await engine.getContainer(name).inspect()).State.StartedAt),
      );
    const before = await identify();
    expect(await run("3")).not.toContain("→");
    expect(await identify()).toEqual(before);
  });

  test("a machine cannot reach the Docker API of another machine", async () => {
    const script = `exec 3<>/dev/tcp/${machines[0].address}/2375`;
    const result = await runInContainer(engine.getContainer("machine2"), ["bash", "-c", script]);
    expect(result).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining("refused") as string,
    });
  });

  describe("and your application,", testSwarmApp);

  describe("and a deployed service,", () => {
    beforeAll(async () => {
      const manager = connectMachine(machines[0]);
      await createService(manager, await push(manager));
    });
    const expectAllToServe = () =>
      eventually(async () => expect(await probeAll()).toEqual(everywhere(true)));

    test("a global service with an image from the registry responds on port 80 of each machine", () =>
      expectAllToServe());

    test("a killed machine is down in the Swarm, and serves again after its start", async () => {
      await expectAllToServe();
      await run("kill", "2");
      await eventually(async () =>
        expect(await readStates()).toEqual({ ...everywhere("ready"), machine2: "down" }),
      );
      expect(await run()).toMatch(/^machine2 +exited +worker +down /m);
      expect(await run("start", "2")).toMatch(/^machine2 +running +worker +ready /m);
      expect(await readStates()).toEqual(everywhere("ready"));
      await expectAllToServe();
    });
  });

  test("a machine whose container was removed is created again", async () => {
    await engine.getContainer("machine3").remove({ force: true });
    await engine.getVolume("machine3").remove();
    expect(await run()).not.toContain("machine3");
    await run("3");
    machines = await listMachines();
    expect(await readStates()).toEqual(everywhere("ready"));
  });

  test("down removes everything that the command created, and nothing else", async () => {
    await run("down");
    machines = [];
    expect(await listObjects()).toEqual(others);
    expect(existsSync(PASSWORD_FILE)).toBe(false);
    expect(await run()).toMatch(/^There are no machines; /);
  });
});

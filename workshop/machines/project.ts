/** The machines on this host, and their registry: a project of Docker Compose. */
import { createHash, randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type Docker from "dockerode";
import { ofProject } from "../../hosting/compose/containers";
import type { ComposeModel } from "../../hosting/compose/model";
import { runCompose } from "../../hosting/compose/run";
import { addressOn } from "../../lib/engine/address";
import { connectDocker, connectTo } from "../../lib/engine/connect";
import { addressAt } from "../../lib/settings/subnet";
import { findFreeRun, findFreeSubnet } from "../../lib/checks/freePorts";
import { hashPassword } from "../../lib/haproxy/statsPassword";
import { cache } from "../../tools/setup/paths";
import { awaitEngine, buildEngineImage, ENGINE } from "./engine";

export const MOST_MACHINES = 7;
const PROJECT = "machines";
const NETWORK = "machines-net";
/** Name of the registry's container, of its volume and of its host. */
export const REGISTRY_NAME = "machine-registry";
/** Address of the registry for the machines' engines. */
export const REGISTRY = `${REGISTRY_NAME}:5000`;
export const REGISTRY_USER = "lab";
/** The registry's address, counted from the network address. The machines have the next addresses. */
const REGISTRY_OFFSET = 10;

/** File with the registry's password. Only this user can read it. */
export const PASSWORD_FILE = join(cache, "machines", "registry-password");

/** Ports of a machine that are published on 127.0.0.1: Docker API, HTTP and statistics. */
const PORTS = [2375, 80, 1936];

export interface Machine {
  number: number;
  /** Name of its container, of its volume and of its host. */
  name: string;
  /** State that Docker reports: running, exited, … */
  state: string;
  /** Address in the network of the machines. */
  address: string;
  /** Value of DOCKER_HOST for programs that use its engine. */
  dockerHost: string;
  /** URL of its port 80 on this host. */
  url: string;
  /** URL of its port 1936 on this host. */
  statsUrl: string;
}

export const nameMachine = (number: number) => `machine${number}`;

/** The client of a machine's engine. */
export const connectMachine = ({ dockerHost, name }: Machine) =>
  connectTo({ address: dockerHost, source: name });

/** All machines, running or not, in the order of their numbers. */
export async function listMachines(): Promise<Machine[]> {
  const docker = connectDocker();
  const containers = await docker.listContainers({ all: true, filters: ofProject(PROJECT) });
  const infos = await Promise.all(containers.map(({ Id }) => docker.getContainer(Id).inspect()));
  return infos
    .filter(({ Name }) => Name !== `/${REGISTRY_NAME}`)
    .map(describeMachine)
    .sort((a, b) => a.number - b.number);
}

function describeMachine({
  Name,
  State,
  HostConfig,
  NetworkSettings,
}: Docker.ContainerInspectInfo) {
  const bindings = HostConfig.PortBindings as Record<string, [{ HostPort: string }]>;
  const [api, http, stats] = PORTS.map(
    (port) => `127.0.0.1:${bindings[`${port}/tcp`][0].HostPort}`,
  );
  return {
    number: Number(Name.slice(-1)),
    name: Name.slice(1),
    state: State.Status,
    address: addressOn(NetworkSettings.Networks[NETWORK]),
    dockerHost: `tcp://${api}`,
    url: `http://${http}`,
    statsUrl: `http://${stats}`,
  };
}

/**
 * Starts the registry and machines, and creates them if they do not exist. Docker Compose changes those whose
 * description has changed. Machine 1 is the manager of the Swarm.
 *
 * @param numbers of the machines
 * @returns these machines, when they are ready in the Swarm
 */
export async function startMachines(numbers: number[]): Promise<Machine[]> {
  await buildEngineImage();
  const model = await describeProject(numbers);
  await runCompose({ project: PROJECT, folder: __dirname, model }, "up", "--detach");
  const machines = (await listMachines()).filter(({ number }) => numbers.includes(number));
  const [first] = machines;
  for (const machine of machines) {
    const { name, address } = machine;
    const engine = connectMachine(machine);
    if (await awaitEngine(engine, name)) continue;
    const place = { ListenAddr: address, AdvertiseAddr: address };
    if (machine === first) {
      await engine.swarmInit(place);
      continue;
    }
    const { JoinTokens } = (await connectMachine(first).swarmInspect()) as Docker.Swarm;
    const manager = { RemoteAddrs: [first.address], JoinToken: JoinTokens.Worker };
    await engine.swarmJoin({ ...place, ...manager });
  }
  return machines;
}

/** Describes the registry and machines for Docker Compose. Existing ones keep their ports and addresses. */
async function describeProject(numbers: number[]): Promise<ComposeModel> {
  const docker = connectDocker();
  const [network] = await docker.listNetworks({ filters: { name: [`^${NETWORK}$`] } });
  const subnet = network?.IPAM?.Config?.[0].Subnet ?? (await findFreeSubnet(docker, NETWORK));
  const gateway = addressAt(subnet, 1);
  const [first] = await listMachines();
  const firstPort = first
    ? Number(new URL(first.dockerHost).port) - PORTS.length * first.number
    : await findFreeRun(NETWORK, PORTS.length * (MOST_MACHINES + 1));
  /** @param data where its volume is mounted */
  const describe = (name: string, offset: number, data: string) => ({
    container_name: name,
    hostname: name,
    // Swarm finds a machine by its address, also after a restart.
    networks: { default: { ipv4_address: addressAt(subnet, offset) } },
    volumes: [{ type: "volume", source: name, target: data }],
  });
  const machines = numbers.map((number) => {
    const name = nameMachine(number);
    const own = describe(name, REGISTRY_OFFSET + number, "/var/lib/docker");
    const service = {
      ...ENGINE,
      ...own,
      volumes: [...ENGINE.volumes, ...own.volumes],
      environment: { API_CLIENT: gateway, INSECURE_REGISTRY: REGISTRY },
      ports: PORTS.map((target, i) => {
        const published = String(firstPort + PORTS.length * number + i);
        return { target, published, host_ip: "127.0.0.1" };
      }),
    };
    return [name, service] as const;
  });
  const password = keepPassword();
  const htpasswd = `${REGISTRY_USER}:${await hashPassword(password, password)}\n`;
  // Compose only notices another content by the name.
  const users = createHash("sha256").update(htpasswd).digest("hex").slice(0, 8);
  const registry = {
    ...describe(REGISTRY_NAME, REGISTRY_OFFSET, "/var/lib/registry"),
    image: ENGINE.image,
    entrypoint: ["docker-registry", "serve", "/etc/docker/registry/config.yml"],
    environment: { REGISTRY_STORAGE_FILESYSTEM_ROOTDIRECTORY: "/var/lib/registry" },
    configs: [{ source: users, target: "/etc/docker/registry/htpasswd" }],
    cap_drop: ["ALL"],
    security_opt: ["no-new-privileges"],
  };
  const services = { ...Object.fromEntries(machines), [REGISTRY_NAME]: registry };
  return {
    name: PROJECT,
    services,
    networks: { default: { name: NETWORK, ipam: { config: [{ subnet, gateway }] } } },
    volumes: Object.fromEntries(Object.keys(services).map((name) => [name, { name }])),
    configs: { [users]: { content: htpasswd } },
  };
}

/** The registry's password. If there is none, creates a random one. */
function keepPassword(): string {
  if (!existsSync(PASSWORD_FILE)) {
    mkdirSync(dirname(PASSWORD_FILE), { recursive: true, mode: 0o700 });
    writeFileSync(PASSWORD_FILE, randomBytes(24).toString("base64url"), { mode: 0o600 });
  }
  return readFileSync(PASSWORD_FILE, "utf8");
}

/** Removes everything that belongs to the machines. @param say gets a line for each part */
export const removeMachines = (say: (line: string) => void) =>
  runCompose(
    { project: PROJECT, folder: "/", onLine: say },
    "down",
    "--volumes",
    "--rmi",
    "all",
    "--timeout",
    "0",
  );

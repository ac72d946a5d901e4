/** The machines on this host and their registry, as a Docker Compose project. */
import { createHash, randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type Docker from "dockerode";
import { buildProjectFilter } from "../../hosting/compose/containers";
import type { ComposeModel } from "../../hosting/compose/model";
import { runCompose } from "../../hosting/compose/run";
import { addressOn } from "../../lib/engine/address";
import { connectDocker, connectTo } from "../../lib/engine/connect";
import { addressAt } from "../../lib/settings/subnet";
import { findFreePortRange, findFreeSubnet } from "../../lib/checks/freePorts";
import { hashPassword } from "../../lib/haproxy/statsPassword";
import { cache } from "../../tools/setup/paths";
import { awaitEngine, buildEngineImage, ENGINE } from "./engine";

export const MAX_MACHINES = 7;
export const PROJECT = "machines";
const NETWORK = "machines-net";
/** The registry's container name, volume name and host name. */
export const REGISTRY_NAME = "machine-registry";
/** Address of the registry for the machines' engines. */
export const REGISTRY = `${REGISTRY_NAME}:5000`;
export const REGISTRY_USER = "lab";
/** Offset of the registry's address in the subnet. The machines get the following addresses. */
const REGISTRY_OFFSET = 10;

/** File with the registry's password. Only this user can read it. */
export const PASSWORD_FILE = join(cache, "machines", "registry-password");

/** Ports of a machine that are published on 127.0.0.1: Docker API, HTTP and statistics. */
const PORTS = [2375, 80, 1936];

export interface SwarmMachine {
  number: number;
  /** The machine's container name, volume name and host name. */
  name: string;
  /** State that Docker reports: running, exited, … */
  state: string;
  /** Address in the network of the machines. */
  address: string;
  /** Value of DOCKER_HOST that selects the machine's engine. */
  dockerHost: string;
  /** URL on this host of the machine's port 80. */
  url: string;
  /** URL on this host of the machine's port 1936. */
  statsUrl: string;
}

export const nameMachine = (number: number) => `machine${number}`;

/** The client of a machine's engine. */
export const connectMachine = ({ dockerHost, name }: SwarmMachine) =>
  connectTo({ address: dockerHost, source: name });

/** All machines, running or not, in the order of their numbers. */
export async function listMachines(): Promise<SwarmMachine[]> {
  const docker = connectDocker();
  const containers = await docker.listContainers({
    all: true,
    filters: buildProjectFilter(PROJECT),
  });
  const infos = await Promise.all(containers.map(({ Id }) => docker.getContainer(Id).inspect()));
  return infos
    .filter(({ Name }) => Name !== `/${REGISTRY_NAME}`)
    .map(toMachine)
    .sort((a, b) => a.number - b.number);
}

function toMachine({ Name, State, HostConfig, NetworkSettings }: Docker.ContainerInspectInfo) {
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
 * Starts the registry and the machines with these numbers, and creates them if they do not exist. Docker Compose
 * recreates any whose configuration has changed. Machine 1 is the manager of the Swarm.
 *
 * @returns these machines, once they have joined the Swarm
 */
export async function startMachines(numbers: number[]): Promise<SwarmMachine[]> {
  await buildEngineImage();
  const model = await buildComposeModel(numbers);
  await runCompose({ project: PROJECT, folder: __dirname, model }, "up", "--detach");
  const machines = (await listMachines()).filter(({ number }) => numbers.includes(number));
  const [first] = machines;
  for (const machine of machines) {
    const { name, address } = machine;
    const engine = connectMachine(machine);
    if (await awaitEngine(engine, name)) continue;
    const addresses = { ListenAddr: address, AdvertiseAddr: address };
    if (machine === first) {
      await engine.swarmInit(addresses);
      continue;
    }
    const { JoinTokens } = (await connectMachine(first).swarmInspect()) as Docker.Swarm;
    const manager = { RemoteAddrs: [first.address], JoinToken: JoinTokens.Worker };
    await engine.swarmJoin({ ...addresses, ...manager });
  }
  return machines;
}

/** Builds the Compose model of the registry and the machines. Existing machines keep their ports and addresses. */
async function buildComposeModel(numbers: number[]): Promise<ComposeModel> {
  const docker = connectDocker();
  const [network] = await docker.listNetworks({ filters: { name: [`^${NETWORK}$`] } });
  const subnet = network?.IPAM?.Config?.[0].Subnet ?? (await findFreeSubnet(docker, NETWORK));
  const gateway = addressAt(subnet, 1);
  const [first] = await listMachines();
  const firstPort = first
    ? Number(new URL(first.dockerHost).port) - PORTS.length * first.number
    : await findFreePortRange(NETWORK, PORTS.length * (MAX_MACHINES + 1));
  /** @param dataPath where the service's volume is mounted */
  const buildBaseService = (name: string, offset: number, dataPath: string) => ({
    container_name: name,
    hostname: name,
    // Swarm finds a machine by its address, also after a restart.
    networks: { default: { ipv4_address: addressAt(subnet, offset) } },
    volumes: [{ type: "volume", source: name, target: dataPath }],
  });
  const machines = numbers.map((number) => {
    const name = nameMachine(number);
    const base = buildBaseService(name, REGISTRY_OFFSET + number, "/var/lib/docker");
    const service = {
      ...ENGINE,
      ...base,
      volumes: [...ENGINE.volumes, ...base.volumes],
      environment: { API_CLIENT: gateway, INSECURE_REGISTRY: REGISTRY },
      ports: PORTS.map((target, i) => {
        const published = String(firstPort + PORTS.length * number + i);
        return { target, published, host_ip: "127.0.0.1" };
      }),
    };
    return [name, service] as const;
  });
  const password = readOrCreatePassword();
  const htpasswd = `${REGISTRY_USER}:${await hashPassword(password, password)}\n`;
  // Compose notices a changed config only if its name changes, so the name is a digest of the content.
  const configName = createHash("sha256").update(htpasswd).digest("hex").slice(0, 8);
  const registry = {
    ...buildBaseService(REGISTRY_NAME, REGISTRY_OFFSET, "/var/lib/registry"),
    image: ENGINE.image,
    entrypoint: ["docker-registry", "serve", "/etc/docker/registry/config.yml"],
    environment: { REGISTRY_STORAGE_FILESYSTEM_ROOTDIRECTORY: "/var/lib/registry" },
    configs: [{ source: configName, target: "/etc/docker/registry/htpasswd" }],
    cap_drop: ["ALL"],
    security_opt: ["no-new-privileges"],
  };
  const services = { ...Object.fromEntries(machines), [REGISTRY_NAME]: registry };
  return {
    name: PROJECT,
    services,
    networks: { default: { name: NETWORK, ipam: { config: [{ subnet, gateway }] } } },
    volumes: Object.fromEntries(Object.keys(services).map((name) => [name, { name }])),
    configs: { [configName]: { content: htpasswd } },
  };
}

/** Returns the registry's password, which is generated on first use. */
function readOrCreatePassword(): string {
  if (!existsSync(PASSWORD_FILE)) {
    mkdirSync(dirname(PASSWORD_FILE), { recursive: true, mode: 0o700 });
    // In hex, the password cannot begin with a hyphen and look like an option.
    writeFileSync(PASSWORD_FILE, randomBytes(24).toString("hex"), { mode: 0o600 });
  }
  return readFileSync(PASSWORD_FILE, "utf8");
}

/** Removes everything that belongs to the machines. @param say receives Compose's progress, line by line */
export const removeMachines = (say: (line: string) => void) =>
  runCompose(
    { project: PROJECT, folder: "/", onProgress: say },
    "down",
    "--volumes",
    "--rmi",
    "all",
    "--timeout",
    "0",
  );

import { rmSync } from "node:fs";
import { dirname } from "node:path";
import { connectDocker } from "../lib/engine/connect";
import { chooseEndpoint } from "../lib/engine/endpoint";
import { ignoreEngineError } from "../lib/engine/errors";
import { BASE_IMAGE, copyImage, hasImage } from "../lib/engine/image";
import { command } from "../tools/cli/command";
import { UsageError } from "../tools/cli/usageError";
import { setUp } from "../tools/setup";
import { formatTable } from "../tools/cli/table";
import {
  connectMachine,
  listMachines,
  MAX_MACHINES,
  nameMachine,
  PASSWORD_FILE,
  REGISTRY,
  REGISTRY_NAME,
  REGISTRY_USER,
  removeMachines,
  startMachines,
  type SwarmMachine,
} from "./machines/project";

const DEFAULT_COUNT = 3;

const ACTIONS = { list, down, up, kill, start: restart };
type Action = [name: keyof typeof ACTIONS, number: number];

/**
 * Parses the operands of the command.
 *
 * @returns the action, with a machine's number or, for `up`, the number of machines
 * @throws UsageError if the operands are invalid
 */
export function parseMachinesAction(words: string[]): Action {
  const line = words.join(" ") || "list";
  if (line === "list" || line === "down" || line === "up") return [line, DEFAULT_COUNT];
  const match = new RegExp(`^(?:(kill|start) )?([1-${MAX_MACHINES}])$`).exec(line);
  if (match) {
    const [, action = "up", number] = match;
    return [action, Number(number)] as Action;
  }
  throw new UsageError(
    `got "${line}", expected one of: N, up, kill N, start N, down, list; N is a number from 1 to ${MAX_MACHINES}`,
  );
}

/**
 * Chooses the engine that runs the machines. A DOCKER_HOST that is not a local socket is ignored, because it points to
 * one of the machines.
 *
 * @throws if the engine may be on another host, because the machines publish their ports on this host
 */
export function chooseHostEngine(env: NodeJS.ProcessEnv): string {
  const isLocal = (address = "") => /^(unix|npipe):/.test(address);
  const localEnv = isLocal(env.DOCKER_HOST) ? env : { ...env, DOCKER_HOST: undefined };
  const { address, source } = chooseEndpoint(localEnv);
  if (isLocal(address)) return address;
  throw new Error(
    `the machines need a Docker engine on this host, but ${source} selects ${address}. ` +
      "Select a local engine with: docker context use default",
  );
}

const say = (line: string) => console.log(line);

/** Creates missing machines and starts stopped ones. @returns the machines, once they have joined the Swarm */
async function start(numbers: number[]): Promise<SwarmMachine[]> {
  const machines = await startMachines(numbers);
  const manager = connectMachine(machines[0]);
  // The site's images are built on the manager.
  if (!(await hasImage(manager, BASE_IMAGE))) await copyImage(BASE_IMAGE, manager);
  return machines;
}

async function up(count: number): Promise<void> {
  await setUp();
  say(`Starting ${count} Docker engines and a registry. The first time, this takes some minutes.`);
  const [{ dockerHost }] = await start(Array.from({ length: count }, (_, i) => i + 1));
  await list();
  say(`
To work on the Swarm:

  export DOCKER_HOST=${dockerHost}
  npx scaling-lab passphrase
  npx pulumi stack init swarm
  npx pulumi config set orchestrator swarm
  npx pulumi config set registry ${REGISTRY}
  npx pulumi config set registryUser ${REGISTRY_USER}
  npx pulumi config set --secret registryPassword < "${PASSWORD_FILE}"
  npx pulumi config set --secret statsPassword
  npx pulumi up`);
}

async function kill(number: number): Promise<void> {
  const name = nameMachine(number);
  // If there is no such machine, an unrelated container could have this name.
  if (!(await listMachines()).some((machine) => machine.name === name)) {
    throw new UsageError(
      `kill: got ${number}, expected one of the machines that this command lists: npx scaling-lab machines`,
    );
  }
  await connectDocker().getContainer(name).kill();
  say(`Killed ${name}. The Swarm reports this within half a minute: npx scaling-lab machines`);
}

/** Starts a machine, and also machine 1, because the Swarm needs its manager. */
async function restart(number: number): Promise<void> {
  await start([...new Set([1, number])]);
  await list();
}

async function list(): Promise<void> {
  const machines = await listMachines();
  if (machines.length === 0) {
    return say(
      `There are no machines; create some with: npx scaling-lab machines ${DEFAULT_COUNT}`,
    );
  }
  const manager = connectMachine(machines[0]);
  const swarmNodes = ((await manager.listNodes().catch(ignoreEngineError)) ?? []) as SwarmNode[];
  const rows = machines.map(({ number, name, state, url, statsUrl, dockerHost }) => {
    const inSwarm = findSwarmState(swarmNodes, name);
    const role = number === 1 ? "manager" : "worker";
    return [name, state, role, inSwarm ?? "unknown", url, statsUrl, dockerHost];
  });
  const filters = { name: [`^/${REGISTRY_NAME}$`] };
  for (const { State } of await connectDocker().listContainers({ all: true, filters })) {
    rows.push([REGISTRY_NAME, State, "registry", "-", "-", "-", "-"]);
  }
  const header = ["machine", "state", "role", "in the Swarm", "port 80", "port 1936", "Docker API"];
  say(["", ...formatTable(header, rows)].join("\n"));
}

interface SwarmNode {
  CreatedAt: string;
  Description: { Hostname: string };
  Status: { State: string };
}

/** A recreated machine joins as a new node, and the Swarm keeps the old one with the same host name. */
export function findSwarmState(nodes: SwarmNode[], name: string): string | undefined {
  const newestFirst = nodes.toSorted((a, b) => b.CreatedAt.localeCompare(a.CreatedAt));
  return newestFirst.find((node) => node.Description.Hostname === name)?.Status.State;
}

async function down(): Promise<void> {
  await removeMachines(say);
  rmSync(dirname(PASSWORD_FILE), { recursive: true, force: true });
  say("There are no machines any more.");
}

export default command({
  about: "Starts Docker engines in containers as a Swarm, with a registry.",
  details:
    "N or up creates missing machines and starts stopped ones. kill stops machine N at once, as in a power failure. " +
    `start starts it again. down removes all machines. There can be up to ${MAX_MACHINES} machines.`,
  supports: "independent",
  touches: ["temporary", "machine"],
  operands: "[N | up | kill N | start N | down | list]",
  options: {},
  async run(_, words) {
    const [action, number] = parseMachinesAction(words);
    const userHost = process.env.DOCKER_HOST;
    const localHost = chooseHostEngine(process.env);
    process.env.DOCKER_HOST = localHost;
    await ACTIONS[action](number);
    if (action === "down" && userHost && userHost !== localHost) {
      say("In this terminal: unset DOCKER_HOST");
    }
  },
});

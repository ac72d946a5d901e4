/** Functions for tests on the machines of `npx scaling-lab machines`. A run has only one file at a time that uses them. */
import { execFile } from "node:child_process";
import { readFileSync, rmSync } from "node:fs";
import { promisify } from "node:util";
import type Docker from "dockerode";
import { COMPOSE_LABEL } from "../../../hosting/compose/nodeModel";
import { connectDocker } from "../../../lib/engine/connect";
import { programFolder } from "../../../tools/setup/paths";
import {
  connectMachine,
  PASSWORD_FILE,
  PROJECT,
  REGISTRY,
  REGISTRY_USER,
  startMachines,
  type SwarmMachine,
} from "../../../workshop/machines/project";
import type { LabHost } from "../lab/checkout";

export const portOf = (url: string) => Number(new URL(url).port);

let ownsMachines = false;

/** Jest runs a file's other hooks even after {@link expectNoMachines} has failed in the first. */
function expectOwnMachines(): void {
  if (!ownsMachines) throw new Error("the machines may be those of the user");
}

/** Runs `npx scaling-lab machines` with the first machine as DOCKER_HOST, and returns the output. */
export async function runMachines(machines: SwarmMachine[], ...args: string[]): Promise<string> {
  expectOwnMachines();
  const script = ["tools/pulumi/bin/scaling-lab", "machines", ...args];
  const DOCKER_HOST = machines[0]?.dockerHost ?? "";
  const options = { cwd: programFolder, env: { ...process.env, DOCKER_HOST } };
  return (await promisify(execFile)(process.execPath, script, options)).stdout;
}

export async function removeMachines(machines: SwarmMachine[] = []): Promise<void> {
  await runMachines(machines, "down");
}

/**
 * Looks for the machines' volumes, because they keep the Swarm and its services even if the containers are removed.
 *
 * @throws if machines exist, because the test would remove machines of the user
 */
export async function expectNoMachines(): Promise<void> {
  const filters = { label: [`${COMPOSE_LABEL}=${PROJECT}`] };
  const { Volumes } = await connectDocker().listVolumes({ filters });
  const names = Volumes.map(({ Name }) => Name).sort();
  if (names.length > 0) {
    throw new Error(
      `there are machines or their volumes already: ${names.join(", ")}; npx scaling-lab machines down`,
    );
  }
  ownsMachines = true;
}

/** Gives the registry a new password, and returns it. */
export async function renewRegistryPassword(): Promise<string> {
  rmSync(PASSWORD_FILE);
  await startMachines([]);
  return readFileSync(PASSWORD_FILE, "utf8");
}

/** Engine and config keys for a lab on the Swarm of these machines. The first machine is the manager. */
export function onSwarm([manager]: SwarmMachine[]): LabHost {
  expectOwnMachines();
  return {
    engine: connectMachine(manager),
    dockerHost: manager.dockerHost,
    config: {
      orchestrator: "swarm",
      registry: REGISTRY,
      registryUser: REGISTRY_USER,
      registryPassword: readFileSync(PASSWORD_FILE, "utf8"),
      statsPassword: "only for the test",
      // Ports of the machines. They are published on other ports of this host.
      httpPort: 80,
      statsPort: 1936,
      adminPort: 9999,
      nodePorts: 0,
    },
  };
}

/** Finds the running container of a service on a machine. */
export async function findTask(
  machine: SwarmMachine,
  service: string,
): Promise<Docker.Container | undefined> {
  return (await listRunning(machine, service))[0];
}

/** During an update, a machine can run two containers of a service. */
export async function listRunning(machine: SwarmMachine, service: string) {
  const engine = connectMachine(machine);
  const filters = { label: [`com.docker.swarm.service.name=${service}`], status: ["running"] };
  const tasks = await engine.listContainers({ filters });
  return tasks.map(({ Id }) => engine.getContainer(Id));
}

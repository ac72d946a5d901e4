/** A lab on a Swarm of three machines, and the faults that tests inject into it under load. */
import { deepStrictEqual } from "node:assert";
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { promisify } from "node:util";
import type Docker from "dockerode";
import { runInContainer } from "../../../lib/engine/exec";
import {
  connectMachine,
  listMachines,
  type SwarmMachine,
} from "../../../workshop/machines/project";
import { engine as outer, LabCheckout, type Outcome } from "./checkout";
import { underLoads, type LoadOptions, type LoadResult } from "../traffic/load";
import {
  removeMachines,
  expectNoMachines,
  findTask,
  onSwarm,
  portOf,
  runMachines,
} from "../engine/machines";
import { CONFIG_PATH, eventually, names, renderPreviewedConfig } from "./observe";

const MACHINES = 3;

/** The properties of a machine in the Swarm that the tests read or change. */
interface SwarmNode {
  ID: string;
  Version: { Index: number };
  Spec: { Availability: "active" | "pause" | "drain"; Role: "manager" | "worker" };
  Description: { Hostname: string };
  Status: { State: string };
  /** Set only for managers. */
  ManagerStatus?: { Reachability: string };
}

export class SwarmLab {
  /** The machine whose Docker API is used. */
  private apiMachine: SwarmMachine;

  private constructor(
    readonly machines: SwarmMachine[],
    readonly lab: LabCheckout,
  ) {
    [this.apiMachine] = machines;
  }

  /**
   * Creates the machines and deploys the lab with two nodes.
   *
   * @throws if machines already exist
   */
  static async create(...args: Parameters<typeof SwarmLab.deploy>): Promise<SwarmLab> {
    await expectNoMachines();
    try {
      await runMachines([], `${MACHINES}`);
      return await SwarmLab.deploy(...args);
    } catch (error) {
      await removeMachines();
      throw error;
    }
  }

  /**
   * Deploys the lab with two nodes on the existing machines.
   *
   * @param config config keys in addition to those that every lab on a Swarm needs
   * @param up deploys the lab, for example with a released version of the program
   */
  static async deploy(
    stack: string,
    config: Record<string, string | number> = {},
    up: (lab: LabCheckout) => Promise<unknown> = (lab) => lab.up(),
  ): Promise<SwarmLab> {
    const machines = await listMachines();
    const host = onSwarm(machines);
    const lab = await LabCheckout.create(stack, {
      ...host,
      config: { ...host.config!, ...config },
    });
    await up(lab);
    lab.config.nodeCount = 2;
    return new SwarmLab(machines, lab);
  }

  /** Removes the machines, and with them the lab. */
  async remove(): Promise<void> {
    rmSync(this.lab.folder, { recursive: true });
    await removeMachines(this.machines);
  }

  get manager(): Docker {
    return connectMachine(this.apiMachine);
  }

  /** Makes the program, the commands and the tests use the Docker API of this machine. */
  useApiOf(machine: SwarmMachine): void {
    this.apiMachine = machine;
    this.lab.host.dockerHost = machine.dockerHost;
  }

  /** A service's name on the Swarm. */
  service(name: string): string {
    return `${this.lab.config.namePrefix}${name}`;
  }

  /** Runs a command of `npx scaling-lab` in the lab's copy. */
  async command(name: string, ...args: string[]): Promise<Outcome> {
    const script = ["tools/pulumi/bin/scaling-lab", name, ...args, "--stack", this.lab.stack];
    const env = { ...process.env, DOCKER_HOST: this.apiMachine.dockerHost };
    const options = { cwd: this.lab.folder, env };
    try {
      const { stdout } = await promisify(execFile)(process.execPath, script, options);
      return { code: 0, output: stdout };
    } catch (error) {
      const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string };
      return { code, output: stdout + stderr };
    }
  }

  /** Scales the lab to this number of nodes and waits until all balancers use them. */
  async startWith(nodeCount: number): Promise<void> {
    if (this.lab.config.nodeCount !== nodeCount) await this.scale(nodeCount);
    await this.awaitAgreement();
  }

  async scale(nodeCount: number): Promise<void> {
    this.lab.config.nodeCount = nodeCount;
    await this.lab.scale(nodeCount);
  }

  /** Waits until all nodes serve and the balancers on these machines have the previewed haproxy.cfg. */
  async awaitAgreement(on = this.machines): Promise<void> {
    const nodeCount = Number(this.lab.config.nodeCount);
    await eventually(async () => {
      const texts = on.map(async (machine) => {
        const balancer = await findTask(machine, this.service("ha"));
        if (balancer === undefined) return "no balancer";
        const result = await runInContainer(balancer, ["cat", CONFIG_PATH], { user: "haproxy" });
        return result.stdout;
      });
      const text = renderPreviewedConfig(this.lab, nodeCount);
      deepStrictEqual(
        await Promise.all(texts),
        on.map(() => text),
      );
      // This comes last, because it needs the most CPU time.
      const { code, output } = await this.command("status");
      const serving = [...output.matchAll(/^(s\d+) +serving /gm)];
      const down = (await this.listNodes())
        .filter(({ Status }) => Status.State === "down")
        .map(({ Description }) => `The machine ${Description.Hostname} is down`);
      const problems = [...output.matchAll(/^([^,\n]*).* Run:$/gm)].map(([, text]) => text);
      deepStrictEqual(
        { code, problems, serving: serving.map(([, name]) => name) },
        { code: down.length > 0 ? 1 : 0, problems: down, serving: names(nodeCount) },
        output,
      );
    });
  }

  /** Machine name and container id for each node; `nowhere` if the node does not run. */
  async readTasks(): Promise<Record<string, string>> {
    const entries = names(Number(this.lab.config.nodeCount)).map(async (name) => {
      for (const machine of this.machines) {
        const task = await findTask(machine, this.service(name)).catch(() => undefined);
        if (task) return [name, `${machine.name} ${task.id}`];
      }
      return [name, "nowhere"];
    });
    return Object.fromEntries(await Promise.all(entries)) as Record<string, string>;
  }

  /** Waits until all nodes run on other machines. */
  async awaitDeparture({ name }: SwarmMachine): Promise<void> {
    await eventually(async () => {
      const tasks = Object.values(await this.readTasks());
      const left = tasks.filter((task) => task === "nowhere" || task.startsWith(`${name} `));
      deepStrictEqual(left, []);
    });
  }

  /** Lists the machines with their role and state in the Swarm. */
  async listNodes(): Promise<SwarmNode[]> {
    return (await this.manager.listNodes()) as SwarmNode[];
  }

  /** Changes the availability or the role of a machine in the Swarm. */
  async setMachine(name: string, change: Partial<SwarmNode["Spec"]>): Promise<void> {
    const nodes = await this.listNodes();
    const { ID, Version, Spec } = nodes.find((node) => node.Description.Hostname === name)!;
    await this.manager.getNode(ID).update({ version: Version.Index, ...Spec, ...change });
  }

  /** Runs `npx scaling-lab machines` for the machines of this lab. */
  runMachines(...args: string[]): Promise<string> {
    return runMachines(this.machines, ...args);
  }

  /** Disconnects a machine from the other machines, or connects it again. This host can always reach it. */
  async setDisconnected({ name }: SwarmMachine, isDisconnected: boolean): Promise<void> {
    const others = this.machines.filter((machine) => machine.name !== name);
    const change = isDisconnected ? "-I" : "-D";
    const rules = others.flatMap(({ address }) => [
      `iptables ${change} INPUT -s ${address} -j DROP`,
      `iptables ${change} OUTPUT -d ${address} -j DROP`,
    ]);
    await this.inMachine({ name }, rules.join("\n"));
  }

  /** Runs a shell script in the container of a machine. @throws the error output if the script fails */
  async inMachine({ name }: Pick<SwarmMachine, "name">, script: string): Promise<void> {
    const command = ["sh", "-ec", script];
    const { exitCode, stderr } = await runInContainer(outer.getContainer(name), command);
    if (exitCode !== 0) throw new Error(stderr);
  }

  /** Sends requests to the ports of these machines during `work`. */
  load(
    work: () => Promise<unknown>,
    on = this.machines,
    options: LoadOptions = {},
  ): Promise<LoadResult[]> {
    const ports = on.map(({ url }) => portOf(url));
    const runWork = async () => {
      await work();
    };
    return underLoads(ports, runWork, { rate: 10, postRate: 0, atLeast: 50, ...options });
  }
}

/** A fault or an update on a Swarm. Before and after it, all balancers use 4 nodes. */
export interface SwarmFault {
  name: string;
  /** Indexes of the machines whose ports are closed during the fault. They get no requests. */
  closed: number[];
  /** Causes the fault under load. Resolves when all nodes serve again at the ports of the other machines. */
  run: (swarm: SwarmLab) => Promise<void>;
  /** Repairs the Swarm after the fault, without load. */
  heal?: (swarm: SwarmLab) => Promise<unknown>;
}

const machinesExcept = ({ machines }: SwarmLab, ...indexes: number[]) =>
  machines.filter((_machine, i) => !indexes.includes(i));

async function killEngine(swarm: SwarmLab): Promise<void> {
  await swarm.runMachines("kill", "3");
  await swarm.awaitDeparture(swarm.machines[2]);
  await swarm.awaitAgreement(machinesExcept(swarm, 2));
}

export const SWARM_FAULTS: SwarmFault[] = [
  {
    name: "a node killed",
    closed: [],
    async run(swarm) {
      const { s1 } = await swarm.readTasks();
      const [where, id] = s1.split(" ");
      const machine = swarm.machines.find(({ name }) => name === where)!;
      await connectMachine(machine).getContainer(id).kill();
      await eventually(async () => {
        const now = (await swarm.readTasks()).s1;
        deepStrictEqual([now === s1, now === "nowhere"], [false, false]);
      });
      await swarm.awaitAgreement();
    },
  },
  {
    name: "an engine drained",
    closed: [1],
    async run(swarm) {
      const drained = swarm.machines[1];
      await swarm.setMachine(drained.name, { Availability: "drain" });
      await swarm.awaitDeparture(drained);
      await swarm.awaitAgreement(machinesExcept(swarm, 1));
    },
    heal: (swarm) => swarm.setMachine(swarm.machines[1].name, { Availability: "active" }),
  },
  {
    name: "a machine disconnected and reconnected",
    // When the machine is connected again, Swarm replaces its balancer. The machine's port is closed in the meantime.
    closed: [2],
    async run(swarm) {
      const [first, second, third] = swarm.machines;
      // Without a local node, the disconnected machine would return 503.
      const tasks = Object.values(await swarm.readTasks());
      const hasLocalNode = tasks.some((task) => task.startsWith(third.name));
      deepStrictEqual(hasLocalNode, true, `${third.name} runs no node`);
      await swarm.setDisconnected(third, true);
      // The disconnected machine keeps its nodes. Swarm also starts them on the other machines.
      await eventually(async () => {
        const isRescheduled = names(4).map(async (name) => {
          const candidates = [first, second].map((machine) =>
            findTask(machine, swarm.service(name)),
          );
          return (await Promise.all(candidates)).some((task) => task !== undefined);
        });
        deepStrictEqual(await Promise.all(isRescheduled), [true, true, true, true]);
      });
      await swarm.awaitAgreement([first, second]);
      deepStrictEqual((await fetch(third.url)).status, 200);
      await swarm.setDisconnected(third, false);
      await swarm.awaitAgreement();
    },
  },
  {
    name: "an engine killed",
    closed: [2],
    run: killEngine,
    heal: (swarm) => swarm.runMachines("start", "3"),
  },
  {
    name: "the manager killed",
    closed: [0],
    async run(swarm) {
      await swarm.runMachines("kill", "1");
      const { code, output } = await swarm.lab.pulumi(
        "up",
        "--yes",
        "--skip-preview",
        "--stack",
        swarm.lab.stack,
      );
      const isNamed = /Docker engine at tcp:\/\/127\.0\.0\.1:\d+/.test(output);
      deepStrictEqual({ isDone: code === 0, isNamed }, { isDone: false, isNamed: true }, output);
    },
    heal: (swarm) => swarm.runMachines("start", "1"),
  },
];

/** HAProxy needs 20 s to detect that the machine of a silent node is gone. Only then does it retry the open requests. */
export const FAILED_MACHINE_LIMITS = { timeoutMs: 30_000 };

/** Causes a fault under load, repairs it and waits until all balancers use all nodes. */
export async function trySwarmFault(
  swarm: SwarmLab,
  { closed, run, heal }: SwarmFault,
): Promise<{ results: [machine: string, load: LoadResult][]; tookMs: number }> {
  await swarm.startWith(4);
  let tookMs = 0;
  const on = machinesExcept(swarm, ...closed);
  const timeFault = async () => {
    const started = Date.now();
    await run(swarm);
    tookMs = Date.now() - started;
  };
  const loads = await swarm.load(timeFault, on, closed.length > 0 ? FAILED_MACHINE_LIMITS : {});
  await heal?.(swarm);
  await swarm.awaitAgreement();
  return { results: loads.map((load, i) => [on[i].name, load]), tookMs };
}

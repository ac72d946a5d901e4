/** The student's cluster: the Compose project in workshop/start. */
import { join } from "node:path";
import type Docker from "dockerode";
import { prepareBuildContexts } from "../../images/buildContexts";
import { COMPOSE_SERVICE_LABEL, ONE_OFF_LABEL } from "../../hosting/compose/containers";
import { withoutProgress } from "../../hosting/compose/run";
import { addressOn } from "../../lib/engine/address";
import { connectDocker } from "../../lib/engine/connect";
import { withSharedLogin } from "../../lib/engine/dockerCli";
import { runInContainer, type ExecResult } from "../../lib/engine/exec";
import { poll } from "../../lib/engine/poll";
import { Interruption, spawnAsync } from "../../lib/engine/spawnAsync";
import { programFolder } from "../../tools/setup/paths";
import { requireUnixScripts } from "../exercises/lineEndings";
import { NotYet } from "../exercises/notYet";
import { extractHandlerOutput, READ_AGENT_LOG } from "./handlerLog";

export const CLUSTER_FOLDER = "workshop/start";

const BALANCER = "ha";
/** The service for extra nodes, which no configuration file lists. */
const EXTRA = "extra";
/** Serf needs some seconds to notice a failure, and a busy machine needs more. */
const TIMEOUT_MS = 30_000;
/** How many lines of a program's output a message quotes. */
const SHOWN_LINES = 6;

/** Prints what a check does next, which shows its progress and what it tests. */
export const printAction = (action: string): void => console.log(`    ${action}`);

/** Docker's documented default. Docker Desktop gives a container only 1 s, in which a node cannot leave and exit. */
const GRACE_SECONDS = 10;

export async function stopWithGracePeriod(container: Docker.Container): Promise<void> {
  const { StopTimeout = 0 } = (await container.inspect()).Config as { StopTimeout?: number };
  await container.stop({ t: Math.max(GRACE_SECONDS, StopTimeout) });
}

/** A container of the cluster. */
export class ClusterContainer {
  /** Empty until the container has started. */
  address = "";
  /** Whether the check has started the container, and has not stopped it. */
  shouldRun = false;

  constructor(
    /** The host name, which is also the default name of its Serf agent. */
    readonly name: string,
    readonly service: string,
    readonly container: Docker.Container,
  ) {}

  async start(): Promise<void> {
    // The name of an extra node is its container's id.
    printAction(`Starting ${this.service === EXTRA ? `an extra node (${this.name})` : this.name}`);
    await this.container.start();
    const { NetworkSettings } = await this.container.inspect();
    this.address = addressOn(Object.values(NetworkSettings.Networks)[0]);
    this.shouldRun = true;
  }

  async stop(): Promise<void> {
    printAction(`Stopping ${this.name}`);
    this.shouldRun = false;
    await stopWithGracePeriod(this.container);
  }

  async kill(): Promise<void> {
    printAction(`Killing ${this.name}`);
    this.shouldRun = false;
    await this.container.kill();
  }

  async killProcess(program: string): Promise<void> {
    printAction(`Killing the process \`${program}\` in ${this.name}`);
    await this.run(`pkill -KILL -x ${program}`);
  }

  /** @throws NotYet with the last lines of the log, if the container has exited */
  async requireRunning(): Promise<void> {
    const { State } = await this.container.inspect();
    if (State.Running) return;
    const log = await this.readLog();
    throw new NotYet(`${this.name} has exited with code ${State.ExitCode}${formatOutputTail(log)}`);
  }

  /** Runs a shell command in the container. */
  async run(script: string): Promise<ExecResult> {
    try {
      return await runInContainer(this.container, ["sh", "-c", script]);
    } catch (error) {
      await this.requireRunning();
      throw error;
    }
  }

  /** Returns the output of a shell command, even if it fails, for example because a file does not exist yet. */
  async read(script: string): Promise<string> {
    return (await this.run(script)).stdout;
  }

  /** Returns the container's standard output and error, interleaved. */
  readLog(): Promise<string> {
    const command = ["sh", "-c", 'exec docker logs "$0" 2>&1', this.container.id];
    return spawnAsync(command, { env: withSharedLogin(process.env) });
  }
}

/** Formats the last lines of a program's output, to be appended to a message. */
export function formatOutputTail(output: string): string {
  const lines = output.split("\n").filter((line) => line.trim() !== "");
  return lines.length > 0 ? `:\n${lines.slice(-SHOWN_LINES).join("\n")}` : "";
}

/** Runs Docker Compose as the student does, so the project has the same name, port and variables. */
export function compose(...args: string[]): Promise<string> {
  const command = ["docker", "compose", "--ansi", "never", "--progress", "quiet", ...args];
  return spawnAsync(command, {
    cwd: join(programFolder, CLUSTER_FOLDER),
    env: withSharedLogin(process.env),
  });
}

export class Cluster {
  private constructor(
    readonly ha: ClusterContainer,
    /** The nodes that compose.yaml names, such as s1 and s2. */
    readonly nodes: ClusterContainer[],
    readonly extras: ClusterContainer[],
  ) {}

  /**
   * Builds the images from the student's files, and replaces all containers with new ones that do not run yet.
   *
   * @throws NotYet if a script cannot run, if Compose fails, or if compose.yaml lacks a container that the checks need
   */
  static async recreate(extraCount: number): Promise<Cluster> {
    requireUnixScripts(join(programFolder, CLUSTER_FOLDER));
    printAction("Building your images, and replacing the containers");
    prepareBuildContexts();
    const options = ["--build", "--force-recreate", "--remove-orphans", "--timeout", "1"];
    await compose("up", "--no-start", ...options, "--scale", `${EXTRA}=${extraCount}`).catch(
      (error: Error) => {
        if (error instanceof Interruption) throw error;
        throw new NotYet(
          `docker compose up fails${formatOutputTail(withoutProgress(error.message))}`,
        );
      },
    );
    const members = await listMembers();
    const ha = members.find(({ service }) => service === BALANCER);
    const nodes = members.filter(({ service }) => service !== BALANCER && service !== EXTRA);
    if (ha === undefined || nodes.length < 2) {
      throw new NotYet(`compose.yaml needs the service ${BALANCER} and at least two nodes`);
    }
    const extras = members.filter(({ service }) => service === EXTRA);
    return new Cluster(ha, nodes, extras);
  }

  get members(): ClusterContainer[] {
    return [this.ha, ...this.nodes, ...this.extras];
  }

  async start(...members: ClusterContainer[]): Promise<void> {
    await Promise.all(members.map((member) => member.start()));
  }

  /** Returns the URL of the running load balancer on this machine. */
  async findUrl(): Promise<string> {
    await this.ha.requireRunning();
    const { NetworkSettings } = await this.ha.container.inspect();
    const port = NetworkSettings.Ports["80/tcp"]?.at(0)?.HostPort;
    if (port === undefined) {
      throw new NotYet(`compose.yaml does not publish port 80 of ${BALANCER}`);
    }
    return `http://127.0.0.1:${port}/`;
  }

  /**
   * Waits until a problem is gone.
   *
   * @param findProblem returns what is wrong now, or undefined
   * @throws NotYet with the last problem after the timeout, or at once if a container has exited unexpectedly
   */
  async expect(findProblem: () => Promise<string | undefined>): Promise<void> {
    const check = async () => {
      for (const member of this.members) {
        if (member.shouldRun) await member.requireRunning();
      }
      return findProblem();
    };
    const isGone = (problem?: string) => problem === undefined;
    const problem = await poll(check, isGone, { everyMs: 400, withinMs: TIMEOUT_MS });
    if (problem !== undefined) throw new NotYet(await this.appendHandlerOutput(problem));
  }

  private async appendHandlerOutput(problem: string): Promise<string> {
    if (!this.ha.shouldRun) return problem;
    const output = extractHandlerOutput(await this.ha.read(READ_AGENT_LOG));
    if (output === "") return problem;
    const separator = problem.includes("\n") ? "\n" : ". ";
    return `${problem}${separator}The last run of your handler ended with${formatOutputTail(output)}`;
  }

  /** Undoes what a check has done to the containers, and leaves the cluster as `docker compose up` does. */
  async restore(): Promise<void> {
    printAction("Restoring your cluster");
    await compose("up", "--detach", "--no-build", "--force-recreate", "--timeout", "1");
  }
}

async function listMembers(): Promise<ClusterContainer[]> {
  const ids = (await compose("ps", "--all", "--quiet")).split("\n").filter(Boolean);
  const members: ClusterContainer[] = [];
  for (const id of ids) {
    const container = connectDocker().getContainer(id);
    const { Hostname, Labels } = (await container.inspect()).Config;
    // Containers from `docker compose run` are not part of the cluster.
    if (Labels[ONE_OFF_LABEL] === "True") continue;
    members.push(new ClusterContainer(Hostname, Labels[COMPOSE_SERVICE_LABEL], container));
  }
  return members.sort((a, b) => a.service.localeCompare(b.service));
}

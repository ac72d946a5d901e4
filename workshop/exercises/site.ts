import { join } from "node:path";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { ignoreErrors } from "../../lib/engine/errors";
import { runInContainer } from "../../lib/engine/exec";
import { poll } from "../../lib/engine/poll";
import { findLab, SiteNotRunning } from "../../tools/site/lab";
import { spawnAsync } from "../../lib/engine/spawnAsync";
import { programFolder } from "../../tools/setup/paths";
import type { Stack } from "../../tools/stack/stack";
import { NotYet } from "./notYet";

/** Name of the node that a check adds temporarily. */
const EXTRA_NODE = "extra-node";
const LEAVE_TIMEOUT_MS = 30_000;

/** Unlike `pulumi up`, this refreshes the state first, so it also restores the containers that a student has declared. */
export const commandToResume = ({ name }: Stack) => `npx scaling-lab start --stack ${name}`;

/** The running lab, as the checks of the exercises see it. */
export class RunningSite {
  private constructor(
    readonly stack: Stack,
    /** The declared nodes that are running. */
    readonly nodes: { name: string }[],
    /** Ids of the containers of these nodes and of the balancer `ha`. */
    readonly ids: Record<string, string>,
  ) {}

  /** @throws if the site is not running, with the command that starts it */
  static async find(stack: Stack): Promise<RunningSite> {
    const lab = await findLab(stack).catch(ignoreErrors(SiteNotRunning));
    const running = lab?.containers.filter(({ state }) => state === "running") ?? [];
    const balancer = running.find(({ role, isElsewhere }) => role === "balancer" && !isElsewhere);
    const nodes = running.filter(({ role, origin }) => role === "backend" && origin === "pulumi");
    if (balancer === undefined || nodes.length === 0) {
      throw new Error(`the finished lab is not running; start it with: ${commandToResume(stack)}`);
    }
    const nodeIds = nodes.map(({ name, id }) => [name, id] as const);
    return new RunningSite(stack, nodes, Object.fromEntries([["ha", balancer.id], ...nodeIds]));
  }

  /**
   * Runs a command in a node, or in the balancer `ha`.
   *
   * @returns its output
   * @throws NotYet if it fails
   */
  readonly run = async (name: string, ...command: string[]): Promise<string> => {
    const container = connectDocker().getContainer(this.ids[name]);
    // In `ha`, root has no access to HAProxy's files.
    const options = name === "ha" ? { user: "haproxy" } : {};
    const { exitCode, stdout, stderr } = await runInContainer(container, command, options);
    if (exitCode === 0) return stdout;
    throw new NotYet(`a command in ${name} fails: ${(stderr || stdout).trim()}`);
  };

  /** Runs a script in a node or in `ha`, and returns the JSON that it prints. */
  async evaluate<T>(name: string, script: string): Promise<T> {
    return JSON.parse(await this.run(name, "node", "--eval", script)) as T;
  }

  /** Whether Pulumi created the container that has this host name in the site's network. */
  async isDeclared(host: string): Promise<boolean> {
    const [{ name }] = this.nodes;
    const [address] = (await this.run(name, "getent", "hosts", host)).split(" ");
    const { ids } = await this.stack.readState();
    const containers = await connectDocker().listContainers();
    const hasAddress = ({ NetworkSettings }: (typeof containers)[0]) =>
      Object.values(NetworkSettings.Networks).some((network) => network.IPAddress === address);
    return containers.some((container) => hasAddress(container) && ids.has(container.Id));
  }

  /** Names of the containers that Pulumi has created, and that have exited. */
  async listStopped(): Promise<string[]> {
    const { ids } = await this.stack.readState();
    const exited = await connectDocker().listContainers({
      all: true,
      filters: { status: ["exited"] },
    });
    return exited.filter(({ Id }) => ids.has(Id)).map(nameOf);
  }

  /** Runs `work` while the site has one more node. */
  async withNode<T>(work: () => Promise<T>): Promise<T> {
    const command = join(programFolder, "tools/pulumi/bin/scaling-lab");
    const node = (action: string) =>
      spawnAsync([command, "node", action, EXTRA_NODE, "--stack", this.stack.name]);
    await node("add");
    try {
      return await work();
    } finally {
      await node("remove");
      // The next check reads /nodes, and the balancer takes a moment to notice that the node has left.
      const listFiles = () => this.run("ha", "ls", "/nodes");
      const isGone = (files: string) => !files.includes(`${EXTRA_NODE}.yaml`);
      await poll(listFiles, isGone, { everyMs: 200, withinMs: LEAVE_TIMEOUT_MS });
    }
  }
}

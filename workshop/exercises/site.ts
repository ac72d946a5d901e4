import { join } from "node:path";
import { connectDocker } from "../../lib/engine/connect";
import { runInContainer } from "../../lib/engine/exec";
import { poll } from "../../lib/engine/poll";
import { findLab, requireBalancer } from "../../tools/site/lab";
import { runAside } from "../../lib/engine/spawnAsync";
import { program } from "../../tools/setup/paths";
import { readState } from "../../tools/stack/state";
import { NotYet } from "./notYet";

/** Name of the node that a check adds for some seconds. */
const EXTRA_NODE = "extra-node";
const LEFT_WITHIN_MS = 30_000;

/** What the checks of the exercises can see and do. */
export class RunningSite {
  private constructor(
    readonly stack: string,
    /** The declared nodes that run. */
    readonly nodes: { name: string }[],
    /** Ids of the containers of these nodes and of the balancer `ha`. */
    readonly ids: Record<string, string>,
  ) {}

  /** @throws with the command that helps, if the site does not run */
  static async find(stack: string): Promise<RunningSite> {
    const lab = await findLab(stack);
    const isNode = ({ role, origin, state }: (typeof lab.containers)[0]) =>
      role === "backend" && origin === "pulumi" && state === "running";
    const nodes = lab.containers.filter(isNode);
    const ids = nodes.map(({ name, id }) => [name, id] as const);
    const all = Object.fromEntries([["ha", requireBalancer(lab).id], ...ids]);
    if (nodes.length > 0) return new RunningSite(stack, nodes, all);
    throw new Error(`no node runs; start them with: npx scaling-lab start --stack ${stack}`);
  }

  /**
   * Runs a command in a node, or in the balancer `ha`.
   *
   * @returns its output
   * @throws NotYet if it fails
   */
  readonly run = async (name: string, ...command: string[]): Promise<string> => {
    const container = connectDocker().getContainer(this.ids[name]);
    // In `ha`, root may not use what belongs to HAProxy.
    const options = name === "ha" ? { user: "haproxy" } : {};
    const { exitCode, stdout, stderr } = await runInContainer(container, command, options);
    if (exitCode === 0) return stdout;
    throw new NotYet(`a command in ${name} fails: ${(stderr || stdout).trim()}`);
  };

  /** Runs a script in a node or in `ha`, and returns the JSON that it prints. */
  async evaluate<T>(name: string, script: string): Promise<T> {
    return JSON.parse(await this.run(name, "node", "--eval", script)) as T;
  }

  /** Whether Pulumi has created the container that has this name in the site's network. */
  async isDeclared(host: string): Promise<boolean> {
    const [{ name }] = this.nodes;
    const [address] = (await this.run(name, "getent", "hosts", host)).split(" ");
    const { ids } = await readState(this.stack);
    const containers = await connectDocker().listContainers();
    const isIt = ({ NetworkSettings }: (typeof containers)[0]) =>
      Object.values(NetworkSettings.Networks).some((it) => it.IPAddress === address);
    return containers.some((container) => isIt(container) && ids.has(container.Id));
  }

  /** Does some work while the site has one more node. */
  async withNode<T>(work: () => Promise<T>): Promise<T> {
    const command = join(program, "tools/pulumi/bin/scaling-lab");
    const node = (does: string) =>
      runAside([command, "node", does, EXTRA_NODE, "--stack", this.stack]);
    await node("add");
    try {
      return await work();
    } finally {
      await node("remove");
      // The next check reads this folder, and the balancer learns a moment later that the node has left.
      const listFiles = () => this.run("ha", "ls", "/nodes");
      const isGone = (files: string) => !files.includes(`${EXTRA_NODE}.yaml`);
      await poll(listFiles, isGone, { everyMs: 200, withinMs: LEFT_WITHIN_MS });
    }
  }
}

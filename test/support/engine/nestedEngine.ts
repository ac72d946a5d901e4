/** Docker engines that a test can restart. Each runs in a container of the host's engine. */
import { createHash } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type Docker from "dockerode";
import { runCompose } from "../../../hosting/compose/run";
import { connectTo } from "../../../lib/engine/connect";
import { runInContainer } from "../../../lib/engine/exec";
import { BASE_IMAGE, copyImage } from "../../../lib/engine/image";
import { removeContainer } from "../../../lib/engine/remove";
import { spawnAsync } from "../../../lib/engine/spawnAsync";
import { awaitEngine, buildEngineImage, ENGINE } from "../../../workshop/machines/engine";
import { findOnPath } from "../../../tools/setup/programs";
import { cliPlugins } from "../../../tools/setup/cliPlugins";
import { completeSetupStep } from "../../../tools/setup/step";
import { findFreePorts, NODE_PORTS } from "../../../lib/checks/freePorts";
import { engine as outer, type LabHost } from "../lab/checkout";

/** Address of the registry for the nested engine. Both run in the same container. */
export const REGISTRY = "127.0.0.1:5000";
/** Folder of the engine's socket in the container. */
const SOCKET_FOLDER = "/run/engine";

/** Host directories that hold Debian's engine, and the `update-alternatives` links that its programs need. */
const HOST_DIRECTORIES = ["/usr", "/etc/alternatives"];
/** Starts the host's dockerd the same way as the image starts its own. */
const START_HOST_ENGINE = `exec dockerd --host unix://${SOCKET_FOLDER}/docker.sock --group "$SOCKET_GROUP" \\
  $(sed -n 's/^[0-9]*:memory:/--cgroup-parent /p' /proc/self/cgroup)`;

/**
 * How an engine goes down before it is started again:
 * - `graceful`: the engine stops its containers and then exits, as for a package upgrade
 * - `kill`: dockerd and containerd are killed, as in a crash; the containers continue to run
 * - `reboot`: the engine stops its containers, and the whole machine restarts
 * - `power`: all processes are killed at once, as in a power failure
 */
export type EngineRestartMode = "graceful" | "kill" | "reboot" | "power";

/** A Docker engine for the lab of one test. `LabCheckout.create` accepts it as the host. */
export class NestedEngine implements LabHost {
  readonly engine: Docker;
  /** The value of DOCKER_HOST for programs that use this engine. */
  readonly dockerHost: string;

  private constructor(
    private readonly container: Docker.Container,
    private readonly name: string,
    private readonly folder: string,
    /** Ports that are published twice: by the lab in the container, and by the container on this host. */
    readonly config: NonNullable<LabHost["config"]>,
  ) {
    this.dockerHost = `unix://${join(folder, "docker.sock")}`;
    this.engine = connectTo({ address: this.dockerHost, source: "the test" });
  }

  /**
   * Starts an engine and waits until it responds.
   *
   * @param name unique in this checkout; an engine with this name from an aborted test is removed
   * @param images tags of images that are copied from the host's engine
   * @param useHostEngine whether to run the dockerd that is installed on this host, if any. That one cannot restart.
   */
  static async start(name: string, images: string[], useHostEngine = false): Promise<NestedEngine> {
    await buildEngineImage();
    const checkout = createHash("sha256").update(__dirname).digest("hex").slice(0, 8);
    const containerName = `dynamic-scaling-lab-nested-engine-${name}-${checkout}`;
    await removeContainer(outer.getContainer(containerName));
    const ports = await findFreePorts(containerName);
    const { nodePorts, ...otherPorts } = ports;
    const nodes = Array.from({ length: NODE_PORTS }, (_, i) => nodePorts + i);
    // Other users cannot open this folder. Access to the socket gives root rights.
    const folder = mkdtempSync(join(tmpdir(), "nested-engine-"));
    const runsHostEngine = useHostEngine && findOnPath("dockerd")?.startsWith("/usr/");
    const engine = {
      ...ENGINE,
      container_name: containerName,
      hostname: containerName,
      network_mode: "bridge",
      ports: [...Object.values(otherPorts), ...nodes].map((port) => {
        return { target: port, published: String(port), host_ip: "127.0.0.1" };
      }),
      environment: { SOCKET_GROUP: String(process.getgid!()) },
      volumes: [
        ...ENGINE.volumes,
        { type: "bind", source: folder, target: SOCKET_FOLDER },
        ...(runsHostEngine
          ? HOST_DIRECTORIES.map((path) => ({
              type: "bind",
              source: path,
              target: path,
              read_only: true,
            }))
          : []),
      ],
      ...(runsHostEngine && { entrypoint: ["sh", "-c", START_HOST_ENGINE] }),
    };
    const model = { name: containerName, services: { engine } };
    await completeSetupStep(cliPlugins);
    await runCompose({ project: model.name, folder, model }, "create");
    const container = outer.getContainer(containerName);
    const nested = new NestedEngine(container, containerName, folder, {
      ...ports,
      publishAddress: "0.0.0.0",
      adminAddress: "0.0.0.0",
      statsPassword: "open to the outer host",
    });
    try {
      await container.start();
      await nested.waitUntilReady();
      for (const image of images) await copyImage(image, nested.engine);
    } catch (error) {
      await nested.remove();
      throw error;
    }
    return nested;
  }

  /** Takes the engine down, starts it again with the same data, and waits until it responds. */
  async restart(mode: EngineRestartMode): Promise<void> {
    await this.restartActions[mode]();
    await this.waitUntilReady();
  }

  /** Starts {@link REGISTRY}. It needs no password and runs until the container stops. */
  startRegistry(): Promise<void> {
    const script = `sed '/^auth:/,/path:/d' /etc/docker/registry/config.yml >/tmp/registry.yml
      docker-registry serve /tmp/registry.yml >/dev/null 2>&1 &`;
    return this.run("sh", "-c", script);
  }

  /**
   * Installs and starts sshd, as on a server.
   *
   * @param key public key of the user who logs in as root
   * @returns the address of the engine's container
   */
  async startSsh(key: string): Promise<string> {
    const steps = [
      "apt-get update",
      "apt-get install -y --no-install-recommends openssh-server docker-cli",
      "ln -sf /run/engine/docker.sock /run/docker.sock",
      'mkdir -p /run/sshd ~/.ssh && echo "$0" > ~/.ssh/authorized_keys',
      "/usr/sbin/sshd",
    ];
    await this.run("sh", "-ec", steps.join("\n"), key);
    const { NetworkSettings } = await this.container.inspect();
    return NetworkSettings.Networks.bridge.IPAddress;
  }

  /**
   * Runs a command as if on the engine's machine: in the engine's network, with the programs and files of this host.
   *
   * @param env the complete environment of the command
   * @returns the command's output
   * @throws with the output if the command fails
   */
  runOnMachine(command: string[], env: NodeJS.ProcessEnv): Promise<string> {
    const variables = Object.entries({ ...env, DOCKER_HOST: this.dockerHost });
    return spawnAsync([
      "docker",
      "run",
      "--rm",
      "--pid=host",
      `--network=container:${this.name}`,
      // For a user who is not root, Chromium's sandbox creates namespaces.
      "--cap-add=SYS_ADMIN",
      "--volume=/:/host",
      "--entrypoint=chroot",
      BASE_IMAGE,
      `--userspec=${process.getuid!()}:${process.getgid!()}`,
      "/host",
      "env",
      "--ignore-environment",
      `--chdir=${process.cwd()}`,
      ...variables.map((variable) => variable.join("=")),
      ...command,
    ]);
  }

  /** Removes the engine with its containers and images. */
  async remove(): Promise<void> {
    await removeContainer(this.container);
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** `graceful` and `kill` restart only the engine. The others restart its container. */
  private readonly restartActions: Record<EngineRestartMode, () => Promise<unknown>> = {
    graceful: () => this.run("s6-svc", "-wr", "-r", "/etc/s6/dockerd"),
    // The kernel also kills containerd.
    kill: () => this.run("s6-svc", "-wr", "-k", "/etc/s6/dockerd"),
    reboot: () => this.container.restart(),
    power: () => this.container.kill().then(() => this.container.start()),
  };

  private async run(...command: string[]): Promise<void> {
    const { exitCode, stdout, stderr } = await runInContainer(this.container, command);
    if (exitCode !== 0) throw new Error(`${command.join(" ")}: ${stdout}${stderr}`);
  }

  private async waitUntilReady(): Promise<void> {
    await awaitEngine(this.engine, this.name);
  }
}

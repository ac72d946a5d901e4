import { execFile, spawn, type ChildProcess } from "node:child_process";
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import type Docker from "dockerode";
import { STACK_LABEL } from "../../../lib/engine/labels";
import { removeUnlessInUse } from "../../../lib/engine/remove";
import { connectDocker } from "../../../lib/engine/connect";
import { findFreePorts, findFreeSubnet } from "../../../lib/checks/freePorts";
import { isOpenToLocalNetwork, type EngineKind } from "../../../lib/checks/localNetwork";
import { listProjectVolumes } from "../../../hosting/compose/anonymousVolumes";
import { imageProjectOf } from "../../../hosting/compose/volumeRecord";
import { PUBLIC_SALT } from "../../../lib/settings/passphrase";
import { writeStackConfig } from "../../../tools/stack/stackConfig";
import { listCheckoutFiles } from "../data/checkoutFiles";
import { pathWithCli } from "../projects/userEnvironment";

const original = resolve(__dirname, "../../..");

/** A fixed salt, because Pulumi takes a second to derive a key for a new one. */
const SALT = `encryptionsalt: ${PUBLIC_SALT}\n`;
const run = promisify(execFile);

export const engine = connectDocker();

/** The Docker engine for a lab. */
export interface LabHost {
  engine: Docker;
  /** DOCKER_HOST for the lab's commands. Without it, they use the value of the environment. */
  dockerHost?: string;
  /** The lab's ports and other config keys. Without it, the lab gets free ports of this host. */
  config?: Awaited<ReturnType<typeof findFreePorts>> & Record<string, string | number>;
}

/** Exit code and output of a finished command. */
export interface Outcome {
  code: number;
  /** Standard output and error, as a terminal would show them. */
  output: string;
}

/**
 * A lab for one test in a copy of this checkout. It has its own stack, state, names, ports, subnet and
 * images. Therefore a test does not affect a deployed lab and leaves no files in the checkout.
 */
export class LabCheckout {
  readonly folder: string;
  /** Whether the engine exposes containers to the local network, in which case haproxy.cfg has extra rules. */
  isEngineOpen = false;

  private constructor(
    readonly stack: string,
    readonly host: LabHost,
    readonly config: Record<string, string | number>,
  ) {
    this.folder = mkdtempSync(join(tmpdir(), `${stack}-`));
    for (const file of listCheckoutFiles(original)) {
      mkdirSync(dirname(join(this.folder, file)), { recursive: true });
      // npm ci would run in the copy if package-lock.json were newer than the installed packages.
      cpSync(join(original, file), join(this.folder, file), { preserveTimestamps: true });
      // Normalize the mode, because files in the clone may be readable only by their owner.
      const isExecutable = statSync(join(original, file)).mode & 0o100;
      chmodSync(join(this.folder, file), isExecutable ? 0o755 : 0o644);
    }
    // In the copy, the stack dev has the defaults, whatever this checkout sets.
    writeFileSync(join(this.folder, "Pulumi.dev.yaml"), SALT);
    symlinkSync(join(original, "node_modules"), join(this.folder, "node_modules"));
    // The bundles are not in git. Copying them saves each copy from bundling them again.
    const bundled = "images/dist";
    cpSync(join(original, bundled), join(this.folder, bundled), { recursive: true });
  }

  /** Removes the objects of an earlier, killed run. Then creates the copy and its stack without deploying. */
  static async create(stack: string, host: LabHost = { engine }): Promise<LabCheckout> {
    await removeObjects(host.engine, stack);
    const lab = new LabCheckout(stack, host, {
      namePrefix: `${stack}-`,
      subnet: await findFreeSubnet(host.engine, stack),
      ...(host.config ?? (await findFreePorts(stack))),
    });
    await lab.createStack();
    return lab;
  }

  /** Creates a second copy with the same stack name and configuration, like a second git clone. */
  async clone(): Promise<LabCheckout> {
    const copy = new LabCheckout(this.stack, this.host, { ...this.config });
    await copy.createStack();
    return copy;
  }

  /** Creates the stack with its configuration. */
  private async createStack(): Promise<void> {
    this.isEngineOpen = isOpenToLocalNetwork((await this.host.engine.info()) as EngineKind);
    writeFileSync(join(this.folder, `Pulumi.${this.stack}.yaml`), SALT);
    await this.succeed("stack", "init", this.stack);
    for (const [key, value] of Object.entries(this.config)) await this.configure(key, value);
  }

  /** Changes the prefix, subnet and ports of the lab to values that no other lab uses. */
  async useSeparateNamesAndPorts(): Promise<void> {
    const name = `${this.stack}-aside`;
    const subnet = await findFreeSubnet(this.host.engine, name);
    const settings = { namePrefix: `${name}-`, subnet, ...(await findFreePorts(name)) };
    Object.assign(this.config, settings);
    for (const [key, value] of Object.entries(settings)) await this.configure(key, value);
  }

  /** Sets a config key. Writes the file directly, except for secrets, which need the slower CLI. */
  async configure(key: string, value: string | number): Promise<void> {
    if (/Password$/.test(key)) await this.configureSecret(key, String(value));
    else writeStackConfig(this.stack, key, String(value), this.folder);
  }

  /**
   * Sets a secret config key, after creating a passphrase if there is none. With a passphrase, each Pulumi command
   * takes a second longer.
   *
   * @param args the arguments of `pulumi config set`
   */
  async configureSecret(...args: string[]): Promise<void> {
    await this.execute("exec tools/pulumi/bin/scaling-lab passphrase 2>&1");
    await this.succeed("config", "set", ...args, "--secret", "--stack", this.stack);
  }

  /** Replaces a text in a file of the copy. @returns a function that restores the file */
  edit(file: string, from: string | RegExp, to: string): () => void {
    const path = join(this.folder, file);
    const before = readFileSync(path, "utf8");
    const after = before.replace(from, to);
    if (after === before) throw new Error(`${file} does not contain ${String(from)}`);
    writeFileSync(path, after);
    return () => writeFileSync(path, before);
  }

  /** Commits all files, in a new repository if the copy has none. @returns the short hash */
  async commit(): Promise<string> {
    const commit = "git -c user.name=a -c user.email=a@b commit --quiet --message 'A change'";
    await this.shell(`git init --quiet; git add --all; ${commit}`);
    return (await this.shell("git rev-parse --short HEAD")).output.trim();
  }

  /** Runs a Pulumi command in the copy, as `npx pulumi` does. */
  pulumi(...args: string[]): Promise<Outcome> {
    return this.execute('exec tools/pulumi/bin/pulumi "$@" --non-interactive 2>&1', args);
  }

  /** Runs shell commands in the copy, where `pulumi` is the CLI itself, without the launcher. */
  shell(script: string): Promise<Outcome> {
    return this.execute(`PATH="$1"; (set -e; ${script}) 2>&1`, [pathWithCli()]);
  }

  /** Runs a command of the copy as `npx scaling-lab` does, for the copy's stack. */
  run(command: string, ...args: string[]): Promise<Outcome> {
    const script = 'exec tools/pulumi/bin/scaling-lab "$@" 2>&1';
    return this.execute(script, [command, ...args, "--stack", this.stack]);
  }

  /** The environment for a command in the copy, which selects the lab's engine. */
  buildEnv(): NodeJS.ProcessEnv {
    const { dockerHost } = this.host;
    return { ...process.env, ...(dockerHost && { DOCKER_HOST: dockerHost }) };
  }

  /** @param script has to redirect standard error to standard output, so that the lines keep their order */
  private async execute(script: string, args: string[] = []): Promise<Outcome> {
    const options = { cwd: this.folder, maxBuffer: 2 ** 26, env: this.buildEnv() };
    try {
      const { stdout } = await run("sh", ["-c", script, "sh", ...args], options);
      return { code: 0, output: stdout };
    } catch (error) {
      const { code, stdout } = error as { code: number; stdout: string };
      return { code, output: stdout };
    }
  }

  /** Like {@link pulumi}, but returns only the output. @throws if the command fails */
  async succeed(...args: string[]): Promise<string> {
    const { code, output } = await this.pulumi(...args);
    if (code !== 0) throw new Error(`pulumi ${args.join(" ")} exited with ${code}:\n${output}`);
    return output;
  }

  up(): Promise<string> {
    return this.succeed("up", "--yes", "--skip-preview", "--stack", this.stack);
  }

  /** Starts `pulumi up` in its own process group, as a terminal does. */
  startUpdate(output: "ignore" | "pipe" = "ignore", flags: string[] = []): ChildProcess {
    const args = ["up", "--yes", "--skip-preview", "--non-interactive", "--stack", this.stack];
    return spawn(join(this.folder, "tools/pulumi/bin/pulumi"), [...args, ...flags], {
      cwd: this.folder,
      env: this.buildEnv(),
      detached: true,
      stdio: ["ignore", output, output],
    });
  }

  async scale(nodeCount: number): Promise<string> {
    await this.configure("nodeCount", nodeCount);
    return this.up();
  }

  async output<T>(name: string): Promise<T> {
    const text = await this.succeed("stack", "output", name, "--json", "--stack", this.stack);
    return JSON.parse(text) as T;
  }

  /** Finds a container by its name without prefix, such as `s1`. */
  container(name: string) {
    return this.host.engine.getContainer(`${this.config.namePrefix}${name}`);
  }

  /** Names of the containers, networks and volumes that the lab has on the engine. */
  async leftovers(): Promise<string[]> {
    const { engine } = this.host;
    const filters = stackFilter(this.stack);
    const containers = await engine.listContainers({ all: true, filters });
    const networks = await engine.listNetworks({ filters });
    const { Volumes } = await engine.listVolumes({ filters });
    return [
      ...containers.flatMap((container) => container.Names),
      ...networks.map((network) => network.Name),
      ...Volumes.map((volume) => volume.Name),
    ];
  }

  /**
   * Removes the lab and the copy, even after a failed test.
   *
   * @param projects Compose projects that the lab has run; their volumes are removed too
   */
  async remove(...projects: string[]): Promise<void> {
    const all = [...projects, imageProjectOf(String(this.config.namePrefix))];
    const volumes = await Promise.all(all.map((project) => listProjectVolumes(project)));
    try {
      // `removeObjects` covers neither a Swarm's services, secrets and configs nor the services of a compose file.
      if (this.host.dockerHost || projects.length > 0) {
        await this.pulumi("destroy", "--yes", "--skip-preview", "--stack", this.stack);
      }
      await removeObjects(this.host.engine, this.stack);
      for (const name of volumes.flat()) await engine.getVolume(name).remove();
    } finally {
      rmSync(this.folder, { recursive: true });
    }
  }
}

const stackFilter = (stack: string) => ({ label: [`${STACK_LABEL}=${stack}`] });

/** Removes the containers, networks, volumes and images of a stack from an engine. */
export async function removeObjects(engine: Docker, stack: string): Promise<void> {
  const filters = stackFilter(stack);
  for (const { Id } of await engine.listContainers({ all: true, filters })) {
    await engine.getContainer(Id).remove({ force: true, v: true });
  }
  for (const { Id } of await engine.listNetworks({ filters })) {
    // Docker still lists a destroyed Swarm network until its last task has stopped.
    const remove = engine.getNetwork(Id).remove() as Promise<void>;
    await remove.catch((error: Error) => {
      if (!error.message.includes("not found")) throw error;
    });
  }
  const { Volumes } = await engine.listVolumes({ filters });
  for (const { Name } of Volumes ?? []) await engine.getVolume(Name).remove();
  for (const { Id } of await engine.listImages({ filters })) {
    await engine.getImage(Id).remove({ force: true });
  }
  // The image of a user's application has no label. Other stacks can use it too, so only the tag is removed.
  for (const image of await listImagesNamed(engine, `${stack}-*`)) {
    for (const tag of image.RepoTags ?? []) {
      if (tag.startsWith(`${stack}-`)) await removeUnlessInUse(engine.getImage(tag));
    }
  }
}

/**
 * Lists the images with a name that matches a glob. With the containerd store, a list of all images fails if another
 * test removes one meanwhile.
 */
export function listImagesNamed(engine: Docker, glob: string): Promise<Docker.ImageInfo[]> {
  return engine.listImages({ filters: { reference: [glob] } });
}

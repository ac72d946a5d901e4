/** A real application in a user's project. Runs under plain Docker Compose first, and then behind the balancer. */
import { cpSync, existsSync } from "node:fs";
import { join } from "node:path";
import { findFreePorts, findFreeSubnet } from "../../../lib/checks/freePorts";
import { readLogs } from "../../../lib/engine/logs";
import { removeUnlessInUse } from "../../../lib/engine/remove";
import { engine, listImagesNamed } from "../lab/checkout";
import { copyInstalledPackage } from "./installedPackage";
import { eventually, get } from "../lab/observe";
import { UserProject } from "./userProject";

export interface RealApp {
  /** Folder with a compose file that publishes `WEB_PORT`. Its application is in `app`, and serves `/version`. */
  fixture: string;
  /** Further files of the project, by path. */
  files?: Record<string, string>;
  /** Host name that visitors use. */
  host?: string;
}

export class RealSite {
  readonly user = new UserProject();
  isMigrated = false;
  /** Output of the last `start` or update. */
  output = "";
  private version = 0;

  private constructor(
    /** Name of the folder and of the Compose project, and the prefix of all objects on the engine. */
    private readonly project: string,
    private readonly app: RealApp,
    private readonly ports: Awaited<ReturnType<typeof findFreePorts>>,
  ) {}

  /** Removes the objects of an earlier, killed run, and chooses free ports. */
  static async create(name: string, app: RealApp): Promise<RealSite> {
    const project = `e2e-real-${name}`;
    await removeByPrefix(project);
    return new RealSite(project, app, await findFreePorts(project));
  }

  get port(): number {
    return this.ports.httpPort;
  }

  get headers(): Record<string, string> {
    return this.app.host ? { host: this.app.host } : {};
  }

  private get folder(): string {
    return join(this.user.folder, this.project);
  }

  get appFolder(): string {
    return join(this.folder, "app");
  }

  /** Runs a shell command in the project. @returns its standard output and error */
  run = (command: string): Promise<string> => this.user.run(`exec 2>&1; ${command}`, this.project);

  async startWithCompose(): Promise<void> {
    cpSync(this.app.fixture, this.folder, { recursive: true });
    this.write({ ...this.app.files, ".env": `WEB_PORT=${this.port}\n` });
    // Packages are installed on the host, because a build may not trust the certificate of the host's registry.
    if (this.hasPackages) await this.run("cd app && npm install");
    this.prepareVersion();
    await this.deploy();
  }

  /** Migrates as the manual says. Only the ports and the subnet are set, so that they are free. */
  async migrate(): Promise<void> {
    await copyInstalledPackage(this.folder);
    await this.run("npx scaling-lab init --yes");
    const subnet = await findFreeSubnet(engine, this.project);
    const settings = { subnet, statsPort: this.ports.statsPort };
    const options = Object.entries(settings).map(([key, value]) => `--plaintext ${key}=${value}`);
    await this.run(`npx pulumi config set-all ${options.join(" ")}`);
    this.output = await this.run("npx scaling-lab start");
    this.isMigrated = true;
  }

  /** Changes the application's files, without deploying them. */
  prepareVersion(): void {
    this.write({ "app/version": `version ${++this.version}` });
  }

  /** Deploys the files, and waits until their version serves. */
  async deploy(): Promise<void> {
    this.output = await this.run(
      this.isMigrated ? "npx pulumi up --yes --skip-preview" : "docker compose up -d --build",
    );
    await eventually(async () => {
      const { body } = await get(this.port, "/version", this.headers);
      if (body !== `version ${this.version}`) throw new Error(`/version returned ${body}`);
    });
  }

  /** What the containers of the application and of `mail` have logged in a period. */
  async readLogs(
    sinceMs: number,
    untilMs = Date.now(),
  ): Promise<{ nodes: string[]; mail: string }> {
    const period = { since: sinceMs / 1000, until: untilMs / 1000 };
    const read = async (pattern: string) => {
      const filters = { name: [`^/${this.project}-${pattern}$`] };
      const containers = await engine.listContainers({ filters });
      return Promise.all(containers.map(({ Id }) => readLogs(engine.getContainer(Id), period)));
    };
    const nodes = await read(this.isMigrated ? "s[0-9]+" : "web-1");
    if (nodes.length === 0) throw new Error("no container of the application is running");
    return { nodes, mail: (await read("mail-1")).join("") };
  }

  async remove(): Promise<void> {
    await removeByPrefix(this.project);
    this.user.remove();
  }

  private get hasPackages(): boolean {
    return existsSync(join(this.appFolder, "package.json"));
  }

  private write(files: Record<string, string>): void {
    for (const [name, text] of Object.entries(files)) {
      this.user.write({ [join(this.project, name)]: text });
    }
  }
}

/** Removes what Compose and the program have created for a project, in any state of the site. */
export async function removeByPrefix(project: string): Promise<void> {
  const isOfProject = (name: string) => new RegExp(`^/?${project}[-_]`).test(name);
  for (const { Id, Names } of await engine.listContainers({ all: true })) {
    if (Names.some(isOfProject)) await engine.getContainer(Id).remove({ force: true, v: true });
  }
  for (const { Id, Name } of await engine.listNetworks()) {
    if (isOfProject(Name)) await engine.getNetwork(Id).remove();
  }
  for (const { Name } of (await engine.listVolumes()).Volumes ?? []) {
    if (isOfProject(Name)) await engine.getVolume(Name).remove();
  }
  const images = await listImagesNamed(engine, `${project}*`);
  const tags = images.flatMap(({ RepoTags }) => RepoTags ?? []);
  // Equal builds yield one image, so this can be the last tag of an image that another test's container runs.
  for (const tag of tags.filter(isOfProject)) {
    await removeUnlessInUse({ remove: () => engine.getImage(tag).remove({ noprune: true }) });
  }
}

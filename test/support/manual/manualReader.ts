/** A user who follows the manual in a project that was not written for it. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { text as readAll } from "node:stream/consumers";
import { findFreePorts, findFreeSubnet } from "../../../lib/checks/freePorts";
import { writeStackConfig } from "../../../tools/stack/stackConfig";
import { engine } from "../lab/checkout";
import { commandsIn } from "./commandsIn";
import { copyInstalledPackage } from "../projects/installedPackage";
import { eventually, get } from "../lab/observe";
import { removeByPrefix } from "../projects/realSite";
import { userEnvironment } from "../projects/userEnvironment";
import { UserProject } from "../projects/userProject";

export class ManualReader extends UserProject {
  /** The working directory, relative to the project's folder. Each `cd` changes it. */
  directory = "";
  /** The user's values for the manual's placeholders. */
  readonly placeholders: Record<string, string> = {};
  ports!: Awaited<ReturnType<typeof findFreePorts>>;

  /** @param name takes the place of the manual's `shop` */
  constructor(readonly name: string) {
    super(name);
  }

  /**
   * Creates a git repository with the project, and a `.env` that git ignores.
   *
   * @param fixture a folder in realApps, whose compose file publishes `WEB_PORT`
   * @param variables further lines of `.env`
   */
  async create(fixture?: string, variables = ""): Promise<void> {
    await removeByPrefix(this.name);
    this.ports = await findFreePorts(this.name);
    if (fixture) cpSync(join(__dirname, "../realApps", fixture), this.folder, { recursive: true });
    this.write({ ".env": `WEB_PORT=${this.ports.httpPort}\n${variables}`, ".gitignore": ".env\n" });
    await this.run(
      "chmod -R u=rwX,go=rX .; git init -b main; git config user.name a; git config user.email a@b",
    );
  }

  /** Fills in the placeholders. The manual's `~` is this user's folder. */
  adapt(text: string): string {
    if (text.includes("git+URL")) this.placeholders["git+URL"] ??= this.pack();
    let adapted = text.replace(/\bshop\b/g, this.name).replaceAll(" ~/", ` ${this.home}/`);
    for (const [placeholder, value] of Object.entries(this.placeholders)) {
      adapted = adapted.replaceAll(placeholder, value);
    }
    return adapted;
  }

  /** Runs commands one after the other. @returns their output @throws with the output of the first that fails */
  async type(...commands: string[]): Promise<string> {
    const record = join(this.home, "directory");
    let output = "";
    for (const command of commands) {
      const script = `exec 2>&1 </dev/null; trap 'pwd >"${record}"' EXIT; ${this.adapt(command)}`;
      output += await this.run(script, this.directory);
      this.directory = relative(this.folder, readFileSync(record, "utf8").trim());
    }
    return output;
  }

  /** Runs a command that has to fail. @returns its output */
  fail = (command: string): Promise<string> => this.type(`! (${command})`);

  /** Runs a command, and signals its process group as soon as the check passes. @returns its output */
  async interrupt(
    command: string,
    signal: NodeJS.Signals,
    check: () => Promise<unknown>,
  ): Promise<string> {
    const cwd = join(this.folder, this.directory);
    const env = userEnvironment(this.home);
    const update = spawn("sh", ["-c", `exec ${command} 2>&1`], { cwd, env, detached: true });
    const finished = Promise.all([readAll(update.stdout), once(update, "close")]);
    try {
      await eventually(check);
    } finally {
      // A provider that outlived Pulumi would still recover.
      if (signal === "SIGKILL")
        spawnSync("kill", ["-KILL", ...listProcessTree(String(update.pid))]);
      else process.kill(-update.pid!, signal);
    }
    return (await finished)[0];
  }

  /** Types the commands below a heading of a page in docs. */
  follow = (page: string, heading: string): Promise<string> =>
    this.type(...commandsIn(`docs/${page}.md`, heading));

  /** Has the effect of the guide's first command, in less time. */
  async install(): Promise<void> {
    this.directory = "infra";
    mkdirSync(join(this.folder, "infra"));
    await copyInstalledPackage(join(this.folder, "infra"));
  }

  /** Runs `init`, which cannot know the ports and the subnet that other tests are about to use. */
  async init(): Promise<string> {
    const output = await this.type("npx scaling-lab init --yes");
    const { httpPort, statsPort } = this.ports;
    this.configure({ httpPort, statsPort, subnet: await findFreeSubnet(engine, this.name) });
    return output;
  }

  /** Has the effect of `pulumi config set`, in less time. */
  configure(settings: Record<string, string | number>): void {
    for (const [key, value] of Object.entries(settings)) {
      writeStackConfig("dev", key, String(value), join(this.folder, this.directory));
    }
  }

  edit(file: string, from: string | RegExp, to: string): void {
    const text = this.read(file);
    expect(text).toMatch(from);
    this.write({ [file]: text.replace(from, to) });
  }

  /** @returns the id of the commit */
  async commit(message = "A change"): Promise<string> {
    return (
      await this.run(`git add --all; git commit -qm "${message}"; git rev-parse HEAD`)
    ).trim();
  }

  get = (path = "/", headers = {}) => get(this.ports.httpPort, path, headers);

  readPage = async (): Promise<string> => (await this.get()).body;

  /** @param name without the site's prefix */
  container = (name: string) => engine.getContainer(`${this.name}-${name}`);

  /** Changes if a container is replaced or restarted. */
  startTimeOf = async (name: string): Promise<string> =>
    (await this.container(name).inspect()).State.StartedAt;

  async removeSite(): Promise<void> {
    await removeByPrefix(this.name);
    this.remove();
  }
}

export function listProcessTree(pid: string): string[] {
  const { stdout } = spawnSync("pgrep", ["--parent", pid], { encoding: "utf8" });
  return [pid, ...stdout.split("\n").filter(Boolean).flatMap(listProcessTree)];
}

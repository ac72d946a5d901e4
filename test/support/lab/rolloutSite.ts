/** A site with the application in rolloutApp, whose updates a test can disturb in a chosen phase. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { stringify } from "yaml";
import { nameOf } from "../../../lib/engine/containerName";
import { STACK_LABEL } from "../../../lib/engine/labels";
import { cliPlugins } from "../../../tools/setup/cliPlugins";
import { completeSetupStep } from "../../../tools/setup/step";
import { engine, LabCheckout, type Outcome } from "./checkout";
import { underLoad, type LoadOptions, type Period } from "../traffic/load";
import { eventually, get, portOf } from "./observe";

/** What a version does wrong; see rolloutApp/app.mjs. */
export type Fault =
  "crashes" | "unhealthy" | "missing" | "fails" | "hangs" | "resets" | "truncates" | "http2";

/** Something that a test does as soon as the update has printed a line. */
export interface Disturbance {
  after: RegExp;
  /**
   * Keeps the phase open until `act` has finished: open requests or streams keep a drain open, a node does not start, or
   * the original container does not stop.
   */
  hold?: "requests" | "streams" | "spare1" | "s1" | "s3" | "stop";
  /** @param pid the id of the update's process group */
  act: (pid: number) => unknown;
}

/** The phase in which a migration stops the original container. */
export const SWITCH = { after: /SpareNodes spare/, hold: "stop" } as const;

/** One for each node. */
const HELD_REQUESTS = 2;

/** The version of each running node, from its container. */
export async function readVersions(lab: LabCheckout): Promise<Record<string, string>> {
  const filters = { label: [`${STACK_LABEL}=${lab.stack}`] };
  const versions: Record<string, string> = {};
  for (const info of await engine.listContainers({ filters })) {
    const { Config } = await engine.getContainer(info.Id).inspect();
    const variable = Config.Env.find((entry) => entry.startsWith("VERSION="));
    const version = variable?.slice("VERSION=".length);
    if (version) versions[nameOf(info).replace(String(lab.config.namePrefix), "")] = version;
  }
  return versions;
}

export class RolloutSite {
  /** The version in the compose file. */
  version = "";
  /** When the last disturbance happened. */
  disturbed: Period = { from: 0, until: 0 };
  private versionCount = 0;
  /** Additional keys of the web service. */
  service: object = {};
  variables: Record<string, string> = {};

  /** More options for the next update, such as `--replace`. */
  flags: string[] = [];

  private constructor(readonly lab: LabCheckout) {}

  /** Writes the compose file, and deploys nothing. */
  static async create(lab: LabCheckout): Promise<RolloutSite> {
    await completeSetupStep(cliPlugins);
    const site = new RolloutSite(lab);
    mkdirSync(site.outside, { recursive: true });
    site.change();
    await lab.configure("app", "rollout-test/compose.yaml");
    await lab.configure("publishAddress", "127.0.0.1");
    return site;
  }

  get port(): number {
    return portOf(this.lab, "httpPort");
  }

  get project(): string {
    return `${this.lab.stack}-shop`;
  }

  private get folder(): string {
    return join(this.lab.folder, "rollout-test");
  }

  private get outside(): string {
    return join(this.folder, "outside");
  }

  /** Writes the next version into the compose file. */
  change(fault?: Fault, startMs = 0, homeMs = 0): void {
    this.versionCount++;
    this.version = `v${this.versionCount}`;
    const web = {
      build: "../test/support/rolloutApp",
      environment: {
        VERSION: this.version,
        FAULT: fault ?? "",
        START_MS: String(startMs),
        HOME_MS: String(homeMs),
        ...this.variables,
      },
      ports: [`127.0.0.1:${this.port}:8000`],
      restart: "always",
      volumes: ["./outside:/outside:ro"],
      ...this.service,
    };
    writeFileSync(
      join(this.folder, "compose.yaml"),
      stringify({ name: this.project, services: { web }, networks: { a: {}, b: {} } }),
    );
  }

  /** Starts a new version with Docker Compose, with a grace period that lets a test hold {@link SWITCH} open. */
  async startOriginal(): Promise<void> {
    this.service = { stop_grace_period: "3m" };
    this.change();
    this.service = {};
    await this.compose("up", "--detach", "--build");
  }

  /** While this is on, /checkout returns 500 on all versions. */
  setOutage(isOn: boolean): void {
    const file = join(this.outside, "outage");
    if (isOn) writeFileSync(file, "");
    else rmSync(file, { force: true });
  }

  compose(...args: string[]): Promise<unknown> {
    return promisify(execFile)("docker", ["compose", ...args], { cwd: this.folder });
  }

  /** Begins a {@link Disturbance.hold}. @returns a function that ends it, and lists the held requests that are lost */
  private async hold(what: Disturbance["hold"]): Promise<() => Promise<string[]>> {
    const file = join(this.outside, "held");
    const holdsRequests = what === "requests" || what === "streams";
    if (what) writeFileSync(file, holdsRequests ? "requests" : `${what} ${this.version}`);
    const method = what === "streams" ? "GET" : "POST";
    const bodies: Promise<string>[] = [];
    for (let i = 0; holdsRequests && i < HELD_REQUESTS; i++) {
      const response = await fetch(`http://127.0.0.1:${this.port}/held`, { method });
      bodies.push(response.text().catch(String));
    }
    return async () => {
      rmSync(file, { force: true });
      return (await Promise.all(bodies)).filter((body) => body !== "held");
    };
  }

  private awaitStopSignal(): Promise<void> {
    return eventually(async () => expect((await get(this.port, "/stopping")).body).toBe("true"));
  }

  /**
   * Runs `pulumi up`.
   *
   * @returns its exit code, which is -1 after a signal, its output, and the errors of the held requests
   * @throws if the disturbance's line never appears
   */
  async update(disturbance?: Disturbance): Promise<Outcome & { lostHeld: string[] }> {
    const release = await this.hold(disturbance?.hold);
    const update = this.lab.startUpdate("pipe", this.flags.splice(0));
    let output = "";
    let acted: Promise<unknown> | undefined;
    const act = async () => {
      const from = Date.now();
      try {
        if (disturbance!.hold === "stop") await this.awaitStopSignal();
        await disturbance!.act(update.pid!);
      } finally {
        this.disturbed = { from, until: Date.now() };
        await release();
      }
    };
    const read = (text: Buffer) => {
      output += text.toString();
      if (disturbance?.after.test(output)) acted ??= act().catch((error: Error) => error);
    };
    update.stdout!.on("data", read);
    update.stderr!.on("data", read);
    const [code] = (await once(update, "close")) as [number | null];
    const error = (await acted) as Error | undefined;
    const lostHeld = await release();
    if (disturbance && !acted) throw new Error(`no line matches ${disturbance.after}:\n${output}`);
    if (error) throw error;
    return { code: code ?? -1, output, lostHeld };
  }

  /** Like {@link update}, but under load. */
  async updateUnderLoad(disturbance?: Disturbance, options?: LoadOptions) {
    let outcome: Awaited<ReturnType<RolloutSite["update"]>> | undefined;
    const work = async () => {
      outcome = await this.update(disturbance);
    };
    const load = await underLoad(this.lab, work, {
      expectedStatuses: { GET: 200, POST: 200 },
      ...options,
    });
    return { ...outcome!, load };
  }

  readVersions(): Promise<Record<string, string>> {
    return readVersions(this.lab);
  }

  /** Expects that a failed update reports the true version of each node it names, and that one of them responds. */
  async expectAccurateReport(output: string): Promise<void> {
    const [, report] = /Serving now: (.*)\.$/m.exec(output) ?? [];
    if (!report) throw new Error(`the update does not say what serves:\n${output}`);
    const versions = await this.readVersions();
    const named = report.split("; ").flatMap((part) => {
      const [, nodes, claim] = /^(.*) \((.*)\)$/.exec(part)!;
      return nodes.split(", ").map((name) => ({ name, claim }));
    });
    const actualVersion = (name: string) =>
      versions[name] && (versions[name] === this.version ? "new version" : "previous version");
    expect(named).toEqual(named.map(({ name }) => ({ name, claim: actualVersion(name) })));
    const { body } = await get(this.port, "/checkout");
    expect(named.map(({ name }) => versions[name])).toContain(body);
  }

  async remove(): Promise<void> {
    await this.compose("down", "--timeout", "0");
    await this.lab.remove(this.project);
  }
}

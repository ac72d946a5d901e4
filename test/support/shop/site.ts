/** Operates the site of a {@link Shop} as its owner would, and checks the product's promises after each step. */
import { deepStrictEqual, ok } from "node:assert";
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { cpSync, existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { DEFAULTS } from "../../../lib/settings/labConfig";
import { readStackConfig } from "../../../tools/stack/stackConfig";
import { autoscaleTo } from "../lab/autoscaler";
import type { LabCheckout, Outcome } from "../lab/checkout";
import { interruptUpdate } from "../lab/interruptUpdate";
import { configOnDisk, listContainers, names, runningServers } from "../lab/observe";
import { Registry } from "../engine/registry";
import { Shop, type OtherService, type Traits } from "./shop";
import { Bystanders } from "./bystanders";
import { ShopData } from "./data";
import { updateWithPreview, type Preview } from "./preview";
import { Visitors } from "./visitors";
import { buildPerlCommand } from "../servers/perl";

const run = promisify(execFile);

/** A shop and the steps to take with it. A step is a command that the owner types, or a change to the files. */
export interface Sequence {
  shop: Traits;
  steps: string[];
}

const NGINX = `FROM debian:trixie-slim
RUN apt-get update && apt-get install -y --no-install-recommends nginx && rm /etc/nginx/sites-enabled/*
CMD ["nginx", "-g", "daemon off;"]
`;

/** The steps after which a site that matched its files and settings still matches them. */
const HARMLESS = ["publish", "update", "autoscale", "close", "open"];

/** The warning of an update that stops the only node after its folder was moved. */
const NO_RESTORE = "so it cannot be restored if this update fails";

/** Id of each container by its name. The names are those of the lab and of the compose file. */
type Ids = Record<string, string>;

const isNode = (name: string) => /^(s|spare)\d+$/.test(name);
const isBroken = (version: string) => version.includes("-");

export class ShopSite {
  private readonly shop: Shop;
  private readonly visitors: Visitors;
  private readonly data: ShopData;
  private readonly bystanders: Bystanders;
  /** Folder with a copy of the state after the first update. */
  private readonly backup: string;
  private lastVersion = 1;
  /** The version that served after the last successful update. */
  private served = "1";
  /** Whether an update has succeeded since the site was last removed. */
  private isDeployed = false;
  /** Whether nothing that needs another `up` has happened since the last successful update. */
  private isSettled = false;
  /** Whether the state was restored from the backup, and so is older than the site. */
  private isRestored = false;
  /** Set once the image gains a `VOLUME`: `new` until an update runs, then `tried`, as that may have accepted it. */
  private gainedVolume?: "new" | "tried";

  constructor(
    private readonly lab: LabCheckout,
    traits: Traits,
  ) {
    this.backup = join(lab.folder, "backup");
    this.visitors = new Visitors(lab, traits);
    const shopTraits = { ...traits, hasExternalVolumes: true } as const;
    this.shop = new Shop(`${lab.stack}-shop`, shopTraits, this.visitors.proxyPort);
    this.data = new ShopData(this.shop);
    this.bystanders = new Bystanders(this.shop, String(lab.config.namePrefix));
  }

  async open(): Promise<void> {
    const { lab, shop } = this;
    const { isPulled, nodeCount, proxy } = shop.traits;
    await this.removeProject();
    await this.bystanders.create();
    const settings = { app: shop.compose, appService: "web", nodeCapacity: 50 };
    for (const [key, value] of Object.entries(settings)) await lab.configure(key, value);
    if (nodeCount) await lab.configure("nodeCount", nodeCount);
    await this.visitors.configure();
    if (proxy) execFileSync("docker", ["build", "-q", "--tag", shop.nginx, "-"], { input: NGINX });
    if (isPulled) shop.useRegistry(await Registry.start(lab.stack));
  }

  /** @param step see sequences.ts */
  async take(step: string): Promise<void> {
    const [command, ...rest] = step.split(" ");
    if (!HARMLESS.includes(command)) this.isSettled = false;
    await this.dispatch(command, rest);
    await this.bystanders.expectUnchanged();
  }

  /** Removes the site as its owner would, and expects that nothing of it is left. */
  async finish(): Promise<void> {
    await this.take("docker compose stop web");
    await this.take("clean --volumes");
  }

  /** Removes what the sequence has on the engine, also after a failure. */
  async remove(): Promise<void> {
    await this.removeProject();
    this.bystanders.remove();
    this.shop.remove();
  }

  private async removeProject(): Promise<void> {
    const volumes = await this.data.listOwned();
    const containers = (await listContainers(this.lab)).map(({ id }) => id);
    spawnSync("docker", ["rm", "--force", "--volumes", ...containers]);
    spawnSync("docker", ["network", "rm", `${this.shop.name}_default`]);
    spawnSync("docker", ["volume", "rm", ...volumes]);
  }

  private dispatch(command: string, rest: string[]): Promise<unknown> | void {
    const { lab, shop, visitors } = this;
    const [first, second] = rest;
    switch (command) {
      case "up":
      case "start":
        return this.deploy(command);
      case "SIGINT":
      case "SIGKILL":
        return this.interrupt(command, Number(first));
      case "update":
        return this.updateImages();
      case "autoscale":
        return this.autoscale(Number(first));
      case "clean":
        return this.takeDown(() => lab.run("clean", "--yes", ...rest), first === "--volumes");
      case "destroy":
        return this.takeDown(() => lab.pulumi("destroy", "--yes", "--stack", lab.stack));
      case "docker":
        return this.useDocker(rest);
      case "change":
        return shop.change(first as "web" | OtherService, this.nextVersion(second));
      case "publish":
        return shop.publish(this.nextVersion(first));
      case "undo":
        return shop.change("web", this.served);
      case "VOLUME":
        if (!shop.hasImageVolume) this.gainedVolume = "new";
        return shop.addImageVolume();
      case "nodeCount":
      case "sharePorts":
      case "updateOrder":
        return lab.configure(command, first);
      case "route":
        return visitors.setRoute(first, second);
      case "password":
        return visitors.setPassword(first === "on");
      case "deny":
        return visitors.setDenyRule(first === "on");
      case "close":
      case "open":
        return this.close(command === "close");
      case "move":
        return this.move();
      case "restore":
        return this.restore();
      default:
        throw new Error(`there is no step ${command}`);
    }
  }

  private nextVersion(fault?: string): string {
    this.lastVersion++;
    return fault ? `${this.lastVersion}-${fault}` : String(this.lastVersion);
  }

  /** Undefined while the owner has not chosen a number of nodes. */
  private get chosenCount(): number | undefined {
    const value = readStackConfig(this.lab.stack, "nodeCount", this.lab.folder);
    return value === undefined ? undefined : Number(value);
  }

  private get nodeCount(): number {
    return this.chosenCount ?? DEFAULTS.nodeCount;
  }

  /** Renames the folder. If the project was named after it, `up` has to refuse, because it would start without data. */
  private async move(): Promise<void> {
    const hadName = !this.shop.lacksProjectName;
    this.shop.move();
    await this.lab.configure("app", this.shop.compose);
    if (hadName) return;
    if (this.isDeployed && (await this.data.listOwned()).length > 0) {
      const { code, output } = await this.lab.pulumi("up", "--yes", "--stack", this.lab.stack);
      ok(
        code !== 0 && output.includes(`name: ${this.shop.name}`),
        `up exited with ${code}:\n${output}`,
      );
    }
    this.shop.keepName();
  }

  private async close(isClosed: boolean): Promise<void> {
    const isDone = await this.visitors.setClosed(isClosed);
    if (!this.isSettled) return;
    ok(isDone, "the command has failed");
    await this.visitors.expectRules();
  }

  private get state(): string {
    return join(this.lab.folder, ".pulumi-state");
  }

  private restore(): void {
    if (!existsSync(this.backup)) return;
    rmSync(this.state, { recursive: true });
    cpSync(this.backup, this.state, { recursive: true });
    this.isRestored = true;
  }

  private async takeDown(command: () => Promise<Outcome>, removesData = false): Promise<void> {
    const isRunning = ({ state }: { state: string }) => ["running", "restarting"].includes(state);
    const before = await listContainers(this.lab);
    // The services stay while `docker compose up` runs the web service too.
    const isComposeUp = before.some(
      (container) => container.name === "web" && isRunning(container),
    );
    const hadSite = (await this.lab.succeed("stack", "export", "-s", this.lab.stack)).includes(
      "lab:index:ComposeProject",
    );
    const { code, output } = await command();
    ok(code === 0, `the command exited with ${code}:\n${output}`);
    const services = ["web", "proxy", ...this.shop.others];
    const mayStay = (container: (typeof before)[number]) => {
      if (!services.includes(container.name)) return false;
      return isComposeUp || !hadSite || (!removesData && !isRunning(container));
    };
    const left = (await listContainers(this.lab)).filter((container) => !mayStay(container));
    deepStrictEqual(left, [], `containers are left:\n${output}`);
    if (removesData && hadSite) {
      // Docker keeps the volumes of containers that exist, so the owner removes these first.
      if (isComposeUp) await this.removeProject();
      await this.data.expectRemoved();
    }
    this.isDeployed = false;
    this.isRestored = false;
    this.visitors.discardKey();
    // The next site has another id.
    rmSync(this.backup, { recursive: true, force: true });
  }

  /** Runs a Docker command that is allowed to fail, for example because its container is gone. */
  private async useDocker(args: string[]): Promise<void> {
    const { data, lab, shop } = this;
    const prefix = String(lab.config.namePrefix);
    const prefixedArgs = args.map((arg) => (/^(s\d|ha|ha-relay)$/.test(arg) ? prefix + arg : arg));
    const isUp = args.includes("up");
    const existing = (await listContainers(lab)).map(({ name }) => name);
    const missing = isUp ? data.services.filter((service) => !existing.includes(service)) : [];
    for (const service of missing) data.noteNewContainer(service);
    const hasSucceeded = await run("docker", prefixedArgs, { cwd: shop.folder }).then(
      () => true,
      () => false,
    );
    // Before the site is deployed and after it is removed, the containers of Docker Compose must have the data.
    if (!isUp || !hasSucceeded || this.isDeployed || data.hasDiverged) return;
    if (isBroken(shop.readWebVersion()) || this.gainedVolume) return;
    for (const service of data.services) await data.expectInOriginal(service);
  }

  /** Runs `up` or `start`. After a justified refusal, follows its advice and tries again. */
  private async deploy(command: "up" | "start"): Promise<void> {
    const { lab, shop, visitors } = this;
    const before = await visitors.getAsOwner();
    const ids = await this.listIds();
    const version = shop.readWebVersion();
    // Several nodes cannot lock the same data.
    const canServe = !isBroken(version) && !(shop.traits.locks && this.nodeCount > 1);
    await lab.configure("readyTimeout", canServe ? 60 : 8);
    // `start` repairs the state first, so it has no preview of all its changes.
    const { code, output, preview } =
      command === "up"
        ? await updateWithPreview(lab)
        : { ...(await lab.run("start", "--verbose")), preview: undefined };
    const isRefused = await withOutput(output, async () => {
      const hasFollowed = code !== 0 && (await this.followAdvice(output));
      if (!hasFollowed) {
        ok(this.expectsRefusal() !== "always", "nodes share a VOLUME that nobody has accepted");
        deepStrictEqual(code === 0, canServe, `${command} exited with ${code}`);
      }
      if (code === 0) {
        await this.expectServing(version);
        // After a restore, the preview does not show the containers that the program adopts.
        if (preview && !this.isRestored) await this.expectPreviewed(preview, ids);
      } else if (output.includes(NO_RESTORE)) {
        const [, mark] = (await visitors.getAsOwner()) ?? [];
        if (mark) this.data.expectMark("web", mark);
      } else if (before && !(hasFollowed && this.data.hasDiverged)) {
        deepStrictEqual(
          (await visitors.getAsOwner())?.[0],
          before[0],
          "the last good version no longer serves",
        );
      }
      return hasFollowed;
    });
    if (isRefused) return this.deploy(command);
    if (code !== 0) {
      if (this.gainedVolume) this.gainedVolume = "tried";
      return;
    }
    this.gainedVolume = undefined;
    this.isRestored = false;
    this.isDeployed = true;
    this.isSettled = true;
    if (!existsSync(this.backup)) cpSync(this.state, this.backup, { recursive: true });
  }

  /** Whether an update has to refuse the number of nodes because of a `VOLUME`. */
  private expectsRefusal(): "always" | "perhaps" | "never" {
    if (!this.shop.hasImageVolume || this.nodeCount === 1) return "never";
    if (this.chosenCount === undefined) return "always";
    if (!this.gainedVolume) return "never";
    return this.gainedVolume === "new" && this.isDeployed ? "always" : "perhaps";
  }

  /** Does what a refusal advises. @returns false if the output has none of the refusals that a sequence can provoke */
  private async followAdvice(output: string): Promise<boolean> {
    const [, container] = /has another volume .* docker rm --force (\S+);/.exec(output) ?? [];
    if (container) {
      ok(this.data.hasDiverged, "the container has the volume of the site");
      await run("docker", ["rm", "--force", container]);
      return true;
    }
    if (this.shop.traits.locks && /as with a locked file: .* updateOrder stop-first/.test(output)) {
      await this.lab.configure("updateOrder", "stop-first");
      return true;
    }
    if (!/has VOLUME \/data.* config set nodeCount 1/.test(output)) return false;
    ok(this.expectsRefusal() !== "never", "the owner has accepted the VOLUME");
    await this.lab.configure("nodeCount", 1);
    return true;
  }

  /** Interrupts an update. The site continues with the old or the new version. */
  private async interrupt(signal: NodeJS.Signals, lines: number): Promise<void> {
    const before = await this.visitors.getAsOwner();
    const output = await interruptUpdate(this.lab, signal, lines);
    // Pulumi takes its lock a moment before it handles Ctrl-C.
    if (signal === "SIGINT" && !/\^C received|Duration:/.test(output)) await this.lab.run("repair");
    if (this.gainedVolume) this.gainedVolume = "tried";
    if (!before || output.includes(NO_RESTORE)) return;
    const [version = "none"] = (await this.visitors.getAsOwner()) ?? [];
    const message = `${version} responds after an interruption:\n${output}`;
    ok([before[0], this.shop.readWebVersion()].includes(version), message);
  }

  /** `update` deploys a good image to the nodes, and changes nothing else. */
  private async updateImages(): Promise<void> {
    const { published } = this.shop;
    const before = await this.visitors.getAsOwner();
    const running = await this.listIds("running");
    const { code, output } = await this.lab.run("update");
    await withOutput(output, async () => {
      const after = await this.listIds("running");
      deepStrictEqual(withoutNodes(after), withoutNodes(running), "other containers have changed");
      const started = Object.keys(after).filter((name) => !(name in running));
      deepStrictEqual(started, [], "update has started containers");
      if (this.isSettled) {
        ok(code === 0 || isBroken(published), `update exited with ${code}`);
        // A closed site is not updated, because its owner may be making a backup.
        const isKept = isBroken(published) || this.visitors.isClosed;
        await this.expectServing(isKept ? this.served : published);
      } else if (before) {
        const [version = "none"] = (await this.visitors.getAsOwner()) ?? [];
        ok([before[0], published].includes(version), `${version} responds after the update`);
      }
    });
  }

  /** The autoscaler adds and removes nodes, and changes nothing else. */
  private async autoscale(count: number): Promise<void> {
    const before = await this.visitors.getAsOwner();
    const running = await this.listIds("running");
    // If it cannot read the load, the autoscaler only waits.
    if (!before || !("ha" in running)) return;
    const output = await autoscaleTo(this.lab, count);
    await withOutput(output, async () => {
      const after = await this.listIds("running");
      deepStrictEqual(withoutNodes(after), withoutNodes(running), "other containers have changed");
      const replaced = Object.keys(after).filter(
        (name) => name in running && running[name] !== after[name],
      );
      deepStrictEqual(replaced, [], "the autoscaler has replaced nodes");
      if (this.isSettled) {
        deepStrictEqual(this.nodeCount, count, "the autoscaler has not scaled");
        await this.expectServing(this.served);
      } else {
        deepStrictEqual(
          (await this.visitors.getAsOwner())?.[0],
          before[0],
          "another version responds",
        );
      }
    });
  }

  private async expectServing(version: string): Promise<void> {
    const { data, nodeCount, shop, visitors } = this;
    const { others, traits, versions } = shop;
    const nodes = names(nodeCount);
    const wanted = Object.fromEntries(nodes.map((name) => [name, "UP L7OK"]));
    deepStrictEqual(await runningServers(this.lab), wanted, "not every node serves");
    const otherServices = [...others, ...(traits.proxy === "https" ? ["proxy"] : [])];
    const asNodes = otherServices.map((name) => (visitors.routed.has(name) ? `${name}.1` : name));
    const running = await this.listIds("running");
    const containers = Object.keys(running);
    const relays = containers.filter((name) => name.startsWith("ha-relay"));
    const isCalled = otherServices.some((name) => !visitors.routed.has(name));
    if (isCalled) ok(relays.includes("ha-relay"), "other containers cannot call the web service");
    deepStrictEqual(containers.sort(), ["ha", ...relays, ...nodes, ...asNodes].sort());
    await visitors.expectRules();
    if (traits.worker) {
      const call = buildPerlCommand("send.pl", "web:8000", "GET /internal HTTP/1.0\r\n\r\n");
      const { stdout } = await run("docker", ["exec", running.worker, ...call]);
      ok(/^HTTP\S+ 200 /.test(stdout), `a rule for visitors has stopped the worker: ${stdout}`);
    }
    if (visitors.routed.has("store")) {
      const [storeVersion] = (await visitors.getAsOwner("/store")) ?? [];
      deepStrictEqual(storeVersion, versions.store, "the route leads elsewhere");
    }
    // Each node gets a request.
    for (let i = 0; i < 2 * nodeCount; i++) {
      const [web, mark, store, goods] = (await visitors.getAsOwner()) ?? [];
      const expected = [version, traits.store && versions.store];
      deepStrictEqual([web, store], expected, "another version responds");
      data.expectMark("web", mark);
      data.expectMark("store", goods);
    }
    await data.noteVolumes(Object.values(running));
    this.served = version;
  }

  private async expectPreviewed(preview: Preview, before: Ids): Promise<void> {
    const after = await this.listIds();
    const allNames = Object.keys({ ...before, ...after });
    // Spare nodes left by an interrupted update do not appear in the preview.
    const isChanged = (name: string) => before[name] !== after[name] && !name.startsWith("spare");
    const superseded = (preview.superseded ?? []).map((name) =>
      name.replace(/^.*shop-(.*)-1$/, "$1"),
    );
    // A service that is only started again keeps its container, if it has one.
    const mayStay = (name: string) =>
      preview.started.includes(name) ||
      (preview.isBuilt && (/^s\d/.test(name) || superseded.includes(name))) ||
      (!this.isDeployed && name in before);
    const named = [...preview.changed, ...preview.started, ...superseded];
    const isNamed = (name: string) => named.includes(name) && (isChanged(name) || !mayStay(name));
    const changed = allNames.filter(isChanged).join(", ");
    const previewed = allNames.filter(isNamed).join(", ");
    ok(changed === previewed, `the preview named ${previewed}, but ${changed} have changed`);
    deepStrictEqual(
      await configOnDisk(this.lab),
      preview.text,
      "haproxy.cfg is not the previewed one",
    );
  }

  /** Lists the containers of the site and the project, except the web container from `docker compose up`. */
  private async listIds(state?: "running"): Promise<Ids> {
    const containers = await listContainers(this.lab);
    // A container that keeps crashing is `restarting` between its starts.
    const hasState = (actual: string) => !state || actual === state || actual === "restarting";
    const wanted = containers.filter(
      (container) => container.name !== "web" && hasState(container.state),
    );
    return Object.fromEntries(wanted.map(({ id, name }) => [name, id]));
  }
}

const withoutNodes = (ids: Ids) =>
  Object.entries(ids)
    .filter(([name]) => !isNode(name))
    .sort();

/** Adds the output of a command to the error of a check. */
async function withOutput<T>(output: string, check: () => Promise<T>): Promise<T> {
  try {
    return await check();
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${output}`, { cause: error });
  }
}

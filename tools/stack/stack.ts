import { readHostingState, type HostingState } from "../../hosting/state";
import {
  parseStackExport,
  type StackExport,
  type StoredResource,
} from "../../lib/state/stackExport";
import { listSites, parseStackState } from "../../lib/state/stackState";
import type { Key } from "../../lib/settings/labConfig";
import { UsageError } from "../cli/usageError";
import { isComponentOf } from "./ownership";
import { runPulumi, type PulumiOptions } from "./runPulumi";
import { readSetting } from "./stackConfig";

interface Addresses {
  url: string;
  httpsUrl?: string;
  nodeNames: string[];
}

/** The stack of a command: its settings, its state, and the Pulumi commands that work on it. */
export class Stack {
  /** An export takes about a second, so it is kept until {@link run} or {@link discardState} is called. */
  private cached?: { exported: StackExport; readAt: number };

  /** @param requestedSite the value of `--site` */
  constructor(
    readonly name: string,
    private readonly requestedSite?: string,
  ) {}

  readSetting<K extends Key>(key: K) {
    return readSetting(this.name, key);
  }

  /** Runs a command of the Pulumi CLI for this stack; see {@link runPulumi}. */
  async run(args: string[], options?: PulumiOptions): Promise<string> {
    try {
      return await runPulumi([...args, "--stack", this.name], options);
    } finally {
      this.discardState();
    }
  }

  /** Runs `pulumi up` without preview and confirmation. */
  async up(options?: PulumiOptions): Promise<void> {
    await this.run(["up", "--yes", "--skip-preview"], options);
  }

  /** Runs `pulumi destroy` without preview and confirmation. */
  async destroy(options?: PulumiOptions): Promise<void> {
    await this.run(["destroy", "--yes", "--skip-preview"], options);
  }

  /** Makes the next read export the state again. Necessary if another process may have changed it. */
  discardState(): void {
    this.cached = undefined;
  }

  /** Whether a state is cached that is younger than this. */
  hasRecentState(maxAgeMs: number): boolean {
    return this.cached !== undefined && Date.now() - this.cached.readAt < maxAgeMs;
  }

  /** @throws with Pulumi's message if there is no such stack */
  async readExport(): Promise<StackExport> {
    if (!this.cached) {
      const readAt = Date.now();
      const text = await runPulumi(["stack", "export", "--stack", this.name]);
      this.cached = { exported: parseStackExport(text), readAt };
    }
    return this.cached.exported;
  }

  /** The resources, without the replaced ones that only wait for their deletion. */
  async readResources(): Promise<StoredResource[]> {
    const { resources } = await this.readExport();
    return resources.filter((resource) => !resource.delete);
  }

  /** @throws if a newer version of this program wrote the state */
  async readState(): Promise<HostingState> {
    return this.toState(await this.readResources());
  }

  /** Like {@link readState}, with the values of the secrets, among which is the released compose file. */
  async readStateWithSecrets(): Promise<HostingState> {
    const text = await runPulumi(["stack", "export", "--show-secrets", "--stack", this.name]);
    const { resources } = parseStackExport(text, { hasSecrets: true });
    return this.toState(resources.filter((resource) => !resource.delete));
  }

  private toState(resources: StoredResource[]): HostingState {
    return readHostingState(parseStackState(resources, this.name, this.chooseSite(resources)));
  }

  /** The addresses of the site: the outputs of its component, or the stack outputs of the package's program. */
  async readAddresses(): Promise<Addresses> {
    const resources = await this.readResources();
    const site = this.chooseSite(resources);
    const owner =
      site === undefined
        ? resources.find(({ type }) => type === "pulumi:pulumi:Stack")
        : resources.find((resource) => isComponentOf(site, resource));
    return owner!.outputs as unknown as Addresses;
  }

  /** The site that the command works on; undefined for the package's program, which has no site component. */
  chooseSite(resources: StoredResource[]): string | undefined {
    const sites = listSites(resources);
    const requested = this.requestedSite;
    if (requested === undefined && sites.length < 2) return sites[0];
    if (requested && sites.includes(requested)) return requested;
    const expected =
      sites.length > 0
        ? `one of ${sites.join(", ")}`
        : "nothing, because the stack has no site component";
    throw new UsageError(`--site: got ${requested ?? "nothing"}, expected ${expected}`);
  }
}

/** A Docker engine and a balancer in memory. They record each violation of the rule for nodes as it happens. */
import type Docker from "dockerode";
import { formatDeadline } from "../../../images/ha/src/readiness";
import type { ControlOutcome } from "../../../lib/haproxy/client";
import type { ControlRequest, RollRequest } from "../../../lib/haproxy/protocol/control";
import type { ServerStatus } from "../../../lib/haproxy/serverStatus";
import type { DeclaredNode } from "../../../lib/haproxy/protocol/declaration";

/** A version is named after its behaviour. A version that returns errors passes the health check, but not the canary check. */
export type Behaviour = "good" | "errors" | "crashes";

const behaviourOf = (image: string) => /-(errors|crashes)$/.exec(image)?.[1] ?? "good";

export interface ModelContainer {
  id: string;
  name: string;
  image: string;
  labels: Record<string, string>;
  address?: string;
  isStarted: boolean;
  /** This container keeps crashing, whatever its version. */
  isCrashing?: boolean;
}

const isCrashing = (container: ModelContainer) =>
  container.isCrashing === true || behaviourOf(container.image) === "crashes";

const isHealthy = (container?: ModelContainer): container is ModelContainer =>
  container !== undefined && container.isStarted && !isCrashing(container);

function statusOf(container: ModelContainer): string {
  if (!container.isStarted) return "exited";
  return isCrashing(container) ? "restarting" : "running";
}

const engineError = (statusCode: number, message: string) =>
  Object.assign(new Error(message), { statusCode });

/** What the site promises during one update. */
export interface Promises {
  /** Whether some node has to serve at every moment. */
  staysUp: boolean;
  /** Whether two versions must never run at the same time. */
  runsOneVersion: boolean;
}

export class ModelSite {
  readonly containers: ModelContainer[] = [];
  /** The nodes in the balancer. */
  declared: DeclaredNode[] = [];
  readonly violations = new Set<string>();
  /** Called before each change that an update makes. It can throw. */
  onChange: () => void = () => undefined;
  /** The versions that have passed the checks, or that were deployed while the site was down. */
  private readonly checked = new Set<string>();
  /** The nodes whose requests the canary check compares. */
  private canaries: string[] = [];
  /** Undefined unless a node served when the update began. */
  private promises?: Promises;
  private createdCount = 0;

  constructor(readonly network: string) {}

  find(idOrName: string): ModelContainer | undefined {
    return this.containers.find(({ id, name }) => id === idOrName || name === idOrName);
  }

  /** The containers that get requests. */
  get serving(): ModelContainer[] {
    if (!this.find("ha")?.isStarted) return [];
    return this.declared.map(({ name }) => this.find(name)).filter(isHealthy);
  }

  get nodes(): ModelContainer[] {
    return this.containers.filter(({ name }) => name !== "ha");
  }

  beginUpdate(promises: Promises): void {
    for (const { image } of this.serving) this.checked.add(image);
    this.promises = this.serving.length > 0 ? promises : undefined;
  }

  /** As `docker rm --force` does. */
  remove(container: ModelContainer): void {
    this.containers.splice(this.containers.indexOf(container), 1);
  }

  /** Applies a change of an update, and checks the rule afterwards. */
  private async change(work: () => void): Promise<void> {
    // Let the calls that run in parallel take turns.
    await new Promise(setImmediate);
    this.onChange();
    work();
    if (!this.promises) return;
    for (const { image, name } of this.serving) {
      if (this.checked.has(image) || this.canaries.includes(name)) continue;
      this.violations.add(`${name} gets requests with a version that has not passed the checks`);
    }
    if (this.promises.staysUp && this.serving.length === 0) this.violations.add("no node serves");
    const running = new Set(this.nodes.filter(isHealthy).map(({ image }) => image));
    if (this.promises.runsOneVersion && running.size > 1) this.violations.add("two versions run");
  }

  private stop(container: ModelContainer): void {
    if (this.serving.includes(container)) {
      this.violations.add(`${container.name} is stopped without a drain`);
    }
    container.isStarted = false;
  }

  async create(container: Omit<ModelContainer, "id" | "isStarted">): Promise<string> {
    const id = `container${++this.createdCount}`;
    await this.change(() => {
      if (this.find(container.name)) throw engineError(409, `${container.name} is already in use`);
      this.containers.push({ ...container, id, isStarted: false });
    });
    return id;
  }

  /** The part of Docker's API that an update uses. */
  readonly docker = {
    version: async () => ({ Version: "28.0.0", ApiVersion: "1.45" }),
    info: async () => ({}),
    listNetworks: async () => [],
    getImage: () => ({ inspect: async () => ({ Config: {} }) }),
    getNetwork: () => ({ inspect: () => Promise.reject(engineError(404, "no such network")) }),
    getContainer: (idOrName: string) => this.openContainer(idOrName),

    listContainers: async ({ filters }: { filters?: { label?: string[] } }) => {
      const hasLabels = ({ labels }: ModelContainer) =>
        (filters?.label ?? []).every((filter) => filter.split("=")[0] in labels);
      return this.containers.filter(hasLabels).map((container) => ({
        Id: container.id,
        Names: [`/${container.name}`],
        Labels: container.labels,
        State: statusOf(container),
        Ports: [],
        Mounts: [],
        NetworkSettings: { Networks: { [this.network]: { IPAddress: container.address } } },
      }));
    },

    createContainer: async (options: {
      _query: { name: string };
      _body: Docker.ContainerCreateOptions;
    }) => {
      const { Image, Labels = {}, NetworkingConfig } = options._body;
      const endpoint = NetworkingConfig?.EndpointsConfig?.[this.network];
      const address = endpoint?.IPAMConfig?.IPv4Address;
      const { name } = options._query;
      return this.openContainer(
        await this.create({ name, image: Image!, labels: Labels, address }),
      );
    },
  };

  openContainer(idOrName: string) {
    const get = () => {
      const container = this.find(idOrName);
      if (!container) throw engineError(404, `no such container: ${idOrName}`);
      return container;
    };
    return {
      id: idOrName,
      inspect: async () => {
        const container = get();
        return {
          Id: container.id,
          Name: `/${container.name}`,
          Image: container.image,
          Config: { Labels: container.labels },
          HostConfig: { RestartPolicy: { Name: "unless-stopped" } },
          Mounts: [],
          NetworkSettings: { Networks: {} },
          State: { Running: container.isStarted, Status: statusOf(container) },
        };
      },
      putArchive: async () => undefined,
      update: async () => undefined,
      start: () => this.change(() => void (get().isStarted = true)),
      stop: () => this.change(() => this.stop(get())),
      rename: ({ name }: { name: string }) =>
        this.change(() => {
          if (this.find(name)) throw engineError(409, `${name} is already in use`);
          get().name = name;
        }),
      remove: () =>
        this.change(() => {
          this.stop(get());
          this.remove(get());
        }),
    };
  }

  /** The configurator. A wait ends at once, with the result that it would have at its deadline. */
  async callConfigurator(request: ControlRequest): Promise<ControlOutcome> {
    if (request.do === "roll") return this.roll(request);
    if (request.do === "push") {
      await this.declare(request.declaration.nodes);
      return this.refuseUnhealthy(this.declared) ?? { done: true };
    }
    const { declared } = this;
    const servers = declared.map(({ name }) => {
      return { name, status: isHealthy(this.find(name)) ? "UP" : "DOWN" } as ServerStatus;
    });
    return { done: true, cluster: { declared, servers, nodes: declared, file: declared } };
  }

  private async roll({ arrived, compareSeconds, leaving }: RollRequest): Promise<ControlOutcome> {
    const names = arrived.map(({ name }) => name);
    const without = (gone: string[]) => this.declared.filter(({ name }) => !gone.includes(name));
    if (compareSeconds !== undefined) this.canaries = names;
    await this.declare([...without(names), ...arrived]);
    const refusal = this.refuseUnhealthy(arrived);
    if (refusal) return refusal;
    if (compareSeconds !== undefined) {
      const { image } = this.find(names[0])!;
      const isWorse = behaviourOf(image) === "errors";
      if (isWorse) await this.declare(without(names));
      else this.checked.add(image);
      this.canaries = [];
      if (isWorse) return { done: true, worse: "the new version has a higher error rate" };
    }
    await this.declare(without(leaving));
    return { done: true };
  }

  private declare(nodes: DeclaredNode[]): Promise<void> {
    return this.change(() => {
      this.declared = nodes;
      this.canaries = this.canaries.filter((canary) => nodes.some(({ name }) => name === canary));
    });
  }

  private refuseUnhealthy(nodes: DeclaredNode[]): ControlOutcome | undefined {
    const unhealthy = nodes.map(({ name }) => name).filter((name) => !isHealthy(this.find(name)));
    if (unhealthy.length === 0) return undefined;
    const waiting = unhealthy.map((name) => ({ name, reason: "not checked yet" }));
    return { refused: formatDeadline(waiting), code: "node-failed" };
  }
}

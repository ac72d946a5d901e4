/** An in-memory site for testing the phases of a rollout. It implements the interfaces in rollout/resources/stage.ts. */
import type { DeclaredNode } from "../../../lib/haproxy/protocol/declaration";
import {
  namesOf,
  type Containers,
  type Originals,
  type RolloutTools,
  type TrafficControl,
} from "../../../rollout/resources/stage";

export interface FakeContainer {
  id: string;
  version: "previous" | "new";
  isRunning: boolean;
  /** A broken container never passes a health check again, even after a restart. */
  isBroken?: boolean;
}

export const toNode = (name: string): DeclaredNode => ({
  name,
  address: name,
  port: 80,
  hasAgent: false,
});

export class FakeSite {
  readonly containers = new Map<string, FakeContainer>();
  readonly parked = new Map<string, FakeContainer>();
  /** Names of the nodes in the balancer. */
  readonly declared = new Set<string>();
  /** Names of the nodes that get requests only as a last resort. */
  readonly failing: string[] = [];
  /** The nodes that got the clients of the last drain. */
  successors: string[] = [];
  isOriginalRunning = false;
  /** Called after each change. */
  onChange: () => void = () => undefined;

  /** @param surge names of the nodes that `surge` starts */
  constructor(private readonly surge: string[] = []) {}

  add(name: string, version: FakeContainer["version"], isDeclared = true): string {
    const id = `${name} ${version}`;
    this.containers.set(name, { id, version, isRunning: true });
    if (isDeclared) this.declared.add(name);
    return id;
  }

  isHealthy(name: string): boolean {
    const container = this.containers.get(name);
    return container !== undefined && container.isRunning && !container.isBroken;
  }

  get serving(): string[] {
    return [...this.declared].filter((name) => this.isHealthy(name));
  }

  /** The nodes that the balancer reports as serving. The list can include a container that has just stopped. */
  private get reported(): string[] {
    return [...this.declared].filter(
      (name) => this.containers.has(name) && !this.containers.get(name)!.isBroken,
    );
  }

  /** Creates the tools of a rollout. Their waits fail once the signal has aborted. */
  connect = (signal: AbortSignal): RolloutTools => ({
    traffic: this.withChangeHook(this.traffic(signal)),
    examiner: {
      findPassed: async () => ({ healthcheck: true, redirects: true }),
      require: async (_gates, { name }) => this.expectHealthy([name]),
    },
    containers: this.withChangeHook(this.engine()),
    originals: this.withChangeHook(this.originals()),
    logInfo: () => undefined,
    showHeadline: () => undefined,
    reportPhase: async () => undefined,
    reportFailure: () => undefined,
  });

  private withChangeHook<T extends object>(tool: T): T {
    const entries = Object.entries(tool).map(
      ([name, work]: [string, (...args: unknown[]) => Promise<unknown>]) => [
        name,
        (...args: unknown[]) => work(...args).finally(this.onChange),
      ],
    );
    return Object.fromEntries(entries) as T;
  }

  private expectHealthy(names: string[]): void {
    const unhealthy = names.filter((name) => !this.isHealthy(name));
    if (unhealthy.length > 0) throw new Error(`not serving: ${unhealthy.join(", ")}`);
  }

  private traffic(signal: AbortSignal): TrafficControl {
    const admit = async (nodes: DeclaredNode[]) => {
      for (const { name } of nodes) this.declared.add(name);
      signal.throwIfAborted();
      this.expectHealthy(namesOf(nodes));
    };
    return {
      view: async () => ({
        declared: [...this.declared].map(toNode),
        serving: this.reported,
        failing: this.failing,
      }),
      admit,
      compare: (nodes) => admit(nodes).then(() => ({ hasErrors: false })),
      drain: async (nodes, { ids = {}, successors = [] } = {}) => {
        this.successors = successors;
        for (const name of nodes) this.declared.delete(name);
        signal.throwIfAborted();
        this.expectHealthy(Object.keys(ids));
      },
    };
  }

  private engine(): Containers {
    const { containers, parked } = this;
    const move = (names: string[], from: typeof parked, to: typeof parked, isRunning: boolean) => {
      for (const name of names.filter((name) => from.has(name))) {
        to.set(name, { ...from.get(name)!, isRunning });
        from.delete(name);
      }
    };
    return {
      inspect: async (name) => containers.get(name),
      surge: async () =>
        Object.fromEntries(this.surge.map((name) => [name, this.add(name, "new", false)])),
      start: async (name) => {
        containers.get(name)!.isRunning = true;
      },
      stopQuickly: async (name) => {
        const container = containers.get(name);
        if (container) container.isRunning = false;
      },
      remove: async (names) => names.forEach((name) => containers.delete(name)),
      removeDrained: async (names) => names.forEach((name) => containers.delete(name)),
      park: async (names) => move(names, containers, parked, false),
      unpark: async (names) => move(names, parked, containers, true),
      readLog: async (name) => [`log of ${containers.get(name)!.id}`],
      isServicePending: async () => false,
      saveLogs: async () => undefined,
      discardParked: async (names) => names.forEach((name) => parked.delete(name)),
    };
  }

  private originals(): Originals {
    return {
      probe: async (nodes) => this.expectHealthy(namesOf(nodes)),
      visit: async () => ({}),
      confirm: async () => undefined,
      stop: async () => {
        this.isOriginalRunning = false;
      },
      restore: async () => {
        this.isOriginalRunning = true;
      },
      listRunning: async (names) => (this.isOriginalRunning ? names : []),
    };
  }
}

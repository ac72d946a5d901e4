/** A site and its stack in memory, with the starting states and the changes that the model test combines. */
import { PREVIOUS } from "../../../lib/engine/labels";
import { DEFAULTS, type LabConfig } from "../../../lib/settings/labConfig";
import { ModelSite, type Behaviour } from "./site";
import { refresh, Update, type State, type UpdateOptions } from "./stack";

/** Ends an update before its nth change on the engine or in the balancer. */
interface Interruption {
  atChange: number;
  /** A killed provider cannot recover. */
  by: "Ctrl-C" | "kill";
}

type Flags = Pick<UpdateOptions, "replace" | "target">;

export class Scenario {
  readonly site = new ModelSite("heig");
  state: State = new Map();
  readonly config: LabConfig;
  /** The versions in the order of their release. */
  readonly images = ["sha256:v1"];
  /** The options of the next update. */
  flags: Flags = {};
  private wasInterrupted = false;

  constructor(
    settings: Partial<LabConfig>,
    private readonly hasOneWorker = false,
  ) {
    this.config = { ...DEFAULTS, stack: "model", ...settings };
  }

  get image(): string {
    return this.images.at(-1)!;
  }

  get nodeNames(): string[] {
    return Array.from({ length: this.config.nodeCount }, (_, i) => `s${i + 1}`);
  }

  release(behaviour: Behaviour = "good"): void {
    this.images.push(`sha256:v${this.images.length + 1}-${behaviour}`);
  }

  async up(interruption?: Interruption): Promise<Update> {
    const { config, flags, hasOneWorker, image, site } = this;
    const update = new Update(this.state, { config: { ...config }, image, hasOneWorker, ...flags });
    this.flags = {};
    let changeCount = 0;
    site.onChange = () => {
      if (!interruption || ++changeCount < interruption.atChange) return;
      update.cancel();
      if (interruption.by === "kill") throw new Error("killed");
    };
    const isStopFirst = config.updateOrder === "stop-first";
    const hasOneGroup = config.rollingSteps <= 1;
    const isUniform = new Set(site.nodes.map((node) => node.image)).size === 1;
    const hasSpares = site.nodes.some(({ name }) => name.startsWith("spare"));
    site.beginUpdate({
      // Restoring parked nodes is the end of a stop-first update.
      staysUp: !isStopFirst && !site.nodes.some(({ name }) => name.endsWith(PREVIOUS)),
      runsOneVersion: isStopFirst && hasOneGroup && isUniform && !hasSpares && !this.wasInterrupted,
    });
    this.wasInterrupted ||= interruption !== undefined;
    await update.run();
    // The provider's caches expire, as they do when its process exits.
    jest.runOnlyPendingTimers();
    return update;
  }

  /** Changes the containers of these nodes behind Pulumi's back. A node without a container is skipped. */
  disturb(names: string[], change: "stop" | "start" | "crash" | "remove"): void {
    for (const container of names.flatMap((name) => this.site.find(name) ?? [])) {
      if (change === "remove") this.site.remove(container);
      else if (change === "crash") container.isCrashing = true;
      else container.isStarted = change === "start";
    }
  }
}

/** @param variant selects the node, or the moment of an interruption */
type Step = (scenario: Scenario, variant: number) => unknown;

/** The variants 0 and 1 mean the first and the second node. */
const pickNode = ({ nodeNames }: Scenario, variant: number) => [
  nodeNames[variant % nodeNames.length],
];

const interruptRelease =
  (by: Interruption["by"]): Step =>
  (scenario, variant) => {
    scenario.release();
    return scenario.up({ by, atChange: variant + 1 });
  };

/** What has happened to a healthy site before the update. */
export const STARTS = {
  running: () => undefined,
  stopped: (scenario, variant) => scenario.disturb(pickNode(scenario, variant), "stop"),
  "all stopped": (scenario) => scenario.disturb(scenario.nodeNames, "stop"),
  crashing: (scenario, variant) => scenario.disturb(pickNode(scenario, variant), "crash"),
  missing: (scenario, variant) => scenario.disturb(pickNode(scenario, variant), "remove"),
  refreshed: ({ state }) => refresh(state),
  async "refreshed while stopped"(scenario) {
    scenario.disturb(scenario.nodeNames, "stop");
    await refresh(scenario.state);
    scenario.disturb(scenario.nodeNames, "start");
  },
  "scaled before"(scenario) {
    scenario.config.nodeCount += 2;
    return scenario.up();
  },
  regrouped(scenario, variant) {
    scenario.config.rollingSteps = 1 + (variant % 3);
    return scenario.up();
  },
  async "left by a failed update"(scenario, variant) {
    scenario.release(variant % 2 ? "errors" : "crashes");
    await scenario.up();
    scenario.images.pop();
  },
  "left by Ctrl-C": interruptRelease("Ctrl-C"),
  "left by a killed update": interruptRelease("kill"),
  async "with an older state"(scenario) {
    // In Jest, Pulumi does not recognize the arrays that `structuredClone` creates.
    const older = JSON.stringify([...scenario.state]);
    scenario.config.nodeCount++;
    scenario.release();
    await scenario.up();
    scenario.state = new Map(JSON.parse(older) as typeof scenario.state);
    // `npx scaling-lab start` refreshes first.
    await refresh(scenario.state);
  },
} satisfies Record<string, Step>;

/** What the owner asks of the update. */
export const CHANGES = {
  nothing: () => undefined,
  "a good version": (scenario) => scenario.release(),
  "a version with errors": (scenario) => scenario.release("errors"),
  "a version that crashes": (scenario) => scenario.release("crashes"),
  "the previous version": ({ images }) => images.push(images.at(-2) ?? images[0]),
  "one more node": ({ config }) => config.nodeCount++,
  "a single node": ({ config }) => (config.nodeCount = 1),
  "the other order": ({ config }) =>
    (config.updateOrder = config.updateOrder === "stop-first" ? "start-first" : "stop-first"),
  "other groups": ({ config }, variant) => (config.rollingSteps = variant % 4),
  "--replace of all nodes": (scenario) => (scenario.flags = { replace: scenario.nodeNames }),
  "--replace of one node": (scenario, variant) =>
    (scenario.flags = { replace: pickNode(scenario, variant) }),
} satisfies Record<string, Step>;

export type Start = keyof typeof STARTS;
export type Change = keyof typeof CHANGES;

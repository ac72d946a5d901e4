/** Connects the stages of a rollout to the engine, and holds each stage that waits for Pulumi between two calls. */
import { startBalancer } from "./balancer";
import { startStopped } from "./health/restart";
import type { Context } from "../plugins/resourceType";
import { connectContainers, listSpares, type TrialContainers } from "./containers";
import { containerNameOf, serviceKeyOf, type StepProperties } from "./inputs";
import type { PhaseOutcome } from "./machine";
import { connectOriginals } from "./originals";
import { namesOf, type StageState } from "./stage";
import { runStage, type Connect, type Resume } from "./run";
import { connectTraffic, NO_TRAFFIC } from "./traffic";

interface WaitingStage {
  state: StageState;
  resume: Resume;
  cancelOnExit: () => void;
}

/** The stages that wait for Pulumi, at most one for each service. */
const waiting = new Map<string, WaitingStage>();

/** The stage of a service that has drained its nodes, and waits until Pulumi has replaced them. */
export const findWaitingStage = (step: StepProperties) => waiting.get(serviceKeyOf(step))?.state;

async function resume(key: string, ...args: Parameters<Resume>): Promise<void> {
  const stage = waiting.get(key);
  waiting.delete(key);
  stage?.cancelOnExit();
  await stage?.resume(...args);
}

/**
 * Continues the stages that wait for the configuration of a balancer.
 *
 * @param ids the container ids of the balancer's nodes
 * @throws `cause`, if there is one, extended by the reports of the recoveries
 */
export async function resumeAfterPublish(
  ids: string[],
  outcome: PhaseOutcome,
  cause?: Error,
  signal?: AbortSignal,
) {
  let failure = cause;
  const affected = [...waiting].filter(([, { state }]) =>
    Object.values(state.ids).some((id) => ids.includes(id)),
  );
  // The service that visitors open comes first. If it takes back the balancer's ports, the other services must follow.
  for (const [key] of affected.reverse()) {
    const result = failure && outcome === "success" ? "failure" : outcome;
    await resume(key, result, failure, signal).catch((error: Error) => {
      failure = error;
    });
  }
  if (failure) throw failure;
}

/** One call from Pulumi for a resource of a rollout. */
export class Session {
  private constructor(
    private readonly step: StepProperties,
    private readonly context: Context,
    private readonly hasBalancer: boolean,
    private readonly trial?: TrialContainers,
  ) {}

  /** Starts a stopped balancer, because without its checks a broken version would replace all nodes. */
  static async open(
    step: StepProperties,
    context: Context,
    trial?: TrialContainers,
  ): Promise<Session> {
    // In a migration, the original containers hold the balancer's ports. A failed start is not an error, because a port
    // conflict can be the very reason why this update replaces the balancer.
    const started = startBalancer(step.balancer, context, !step.__isMigration);
    return new Session(step, context, await started.catch(() => false), trial);
  }

  readonly connect: Connect = (signal) => {
    const { hasBalancer, step, trial } = this;
    const context = { ...this.context, signal };
    const traffic = connectTraffic(step, context);
    // A migration has to see the balancer that Pulumi creates later.
    const fallback = step.__isMigration ? { ...NO_TRAFFIC, view: traffic.view } : NO_TRAFFIC;
    return {
      traffic: hasBalancer ? traffic : fallback,
      containers: connectContainers(step, context, trial),
      originals: connectOriginals(step, context),
      logInfo: (line, ephemeral) => context.log("info", line, ephemeral),
    };
  };

  /**
   * Runs the stage of a group, after which the leaving nodes have no requests. With trial containers it is a first stage,
   * which tries the new version before it drains a node.
   *
   * @param previous the step of the current version, if that differs
   */
  async drainGroup(leaving: string[], previous = this.step): Promise<void> {
    const { hasBalancer, step, trial } = this;
    const common = { ...(await this.prepare()), leaving, previousHealth: previous.__health };
    // Without a balancer or running nodes, there are no visitors who could notice a broken version.
    if (!hasBalancer || !trial || trial.nodes.length === 0) {
      return this.run({ ...common, stage: "next group" });
    }
    const listTrialNodes = (port: number) =>
      trial.nodes.map(({ address, hasAgent, name }) => ({ name, address, port, hasAgent }));
    const arriving = listTrialNodes(step.__appPort);
    if (!trial.inPlace) return this.run({ ...common, stage: "start-first", arriving, ids: {} });

    // An interrupted update can have left the old nodes out of the balancer. A recovery puts them back too.
    const { declared, serving } = common.before;
    const undeclared = listTrialNodes(previous.__appPort).filter(
      ({ name }) => leaving.includes(name) && !namesOf(declared).includes(name),
    );
    return this.run({
      ...common,
      stage: "stop-first",
      arriving,
      ids: {},
      before: { declared: [...declared, ...undeclared], serving },
      isAdopted: trial.isAdopted,
    });
  }

  /** Runs the last stage: the replaced nodes take over from the spare nodes. */
  async finish(): Promise<void> {
    const common = await this.prepare();
    await this.run({ ...common, stage: "last stage", leaving: common.existingSpares });
  }

  /** @param originals names of the containers of `docker compose up` */
  async migrate(originals: string[]): Promise<void> {
    await this.run({ ...(await this.prepare()), stage: "migration", leaving: [], originals });
  }

  /** Collects the fields that all stages share. Starts the nodes of earlier stages, so that they can be verified. */
  private async prepare() {
    const { context, step } = this;
    const { containers, traffic } = this.connect(context.signal);
    const names = namesOf(step.__arrived);
    // A node is still parked if Pulumi has found no reason to replace it, as after a return to the previous version.
    await containers.unpark(names);
    const containerNames = names.map((name) => [name, containerNameOf(step, name)] as const);
    await startStopped(Object.fromEntries(containerNames), context);
    const [before, existingSpares] = await Promise.all([traffic.view(), listSpares(step)]);
    const { __arrived: arriving, __containers: ids, __health: previousHealth } = step;
    return { arriving, ids, before, existingSpares, previousHealth };
  }

  /** Runs a stage. Pulumi's call for this stage also shows that the previous stage has succeeded. */
  private async run(state: StageState): Promise<void> {
    const { context, step } = this;
    const key = serviceKeyOf(step);
    await resume(key, "success");
    const next = await runStage(state, this.connect, context.signal);
    if (!next) return;
    const cancelOnExit = context.onExit(() => resume(key, "interruption"));
    waiting.set(key, { state, resume: next, cancelOnExit });
  }
}

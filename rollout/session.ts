/** Connects the stages of a rollout to the engine, and holds each stage that waits for Pulumi between two calls. */
import { startBalancer } from "./balancer";
import { startStopped } from "./health/restart";
import type { Context } from "../plugins/resourceType";
import { connectContainers, listSpares, type TrialContainers } from "./containers";
import type { StepProperties } from "./inputs";
import type { PhaseOutcome } from "./machine";
import { connectOriginals } from "./originals";
import type { StageState } from "./stage";
import { runStage, type Connect, type Resume } from "./run";
import { connectTraffic, NO_TRAFFIC } from "./traffic";

interface WaitingStage {
  /** Ids of the containers with the new version. */
  ids: string[];
  resume: Resume;
  cancelOnExit: () => void;
}

/** The stages that wait for Pulumi, at most one for each service. */
const waiting = new Map<string, WaitingStage>();

const keyOf = ({ balancer, __suffix: suffix = "" }: StepProperties) => balancer + suffix;

/** Whether Pulumi has replaced nodes of this service since the last stage. */
export const hasWaitingStage = (step: StepProperties) => waiting.has(keyOf(step));

async function resume(key: string, outcome: PhaseOutcome, cause?: Error): Promise<void> {
  const stage = waiting.get(key);
  waiting.delete(key);
  stage?.cancelOnExit();
  await stage?.resume(outcome, cause);
}

/**
 * Continues the stages that wait for the configuration of a balancer.
 *
 * @param ids the container ids of the balancer's nodes
 * @throws `cause`, if there is one, extended by the reports of the recoveries
 */
export async function resumeAfterPublish(ids: string[], outcome: PhaseOutcome, cause?: Error) {
  let failure = cause;
  const affected = [...waiting].filter(([, stage]) => stage.ids.some((id) => ids.includes(id)));
  // The service that visitors open comes first. If it takes back the balancer's ports, the other services must follow.
  for (const [key] of affected.reverse()) {
    await resume(key, outcome, failure).catch((error: Error) => {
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
    readonly hasBalancer: boolean,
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
      logInfo: (line) => context.log("info", line),
    };
  };

  /** Collects the fields that all stages share. Starts replaced nodes that have stopped, so they can be verified. */
  async prepare() {
    const { context, step } = this;
    await startStopped(step.__containers, context);
    const { traffic } = this.connect(context.signal);
    const [before, spares] = await Promise.all([traffic.view(), listSpares(step)]);
    return { arriving: step.__arrived, ids: step.__containers, before, existingSpares: spares };
  }

  /** Runs a stage. Pulumi's call for this stage also shows that the previous stage has succeeded. */
  async run(rollout: StageState): Promise<void> {
    const { context, step } = this;
    const key = keyOf(step);
    await resume(key, "success");
    const next = await runStage(rollout, this.connect, context.signal);
    if (!next) return;
    const cancelOnExit = context.onExit(() => resume(key, "interruption"));
    waiting.set(key, { ids: Object.values(rollout.ids), resume: next, cancelOnExit });
  }
}

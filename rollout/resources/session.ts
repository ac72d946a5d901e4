/** Decides which stage a call from Pulumi runs, and connects it to the engine and the balancer. */
import { toShortContainerId } from "../../lib/engine/containerName";
import type { DeclaredNode } from "../../lib/haproxy/protocol/declaration";
import type { Context } from "../../lib/provider/resourceType";
import { nameArguments } from "../../lib/settings/siteArguments";
import type { HealthCheck } from "../../lib/settings/version";
import { findSiteType } from "../../lib/state/userResources";
import { containerNameOf, type StepProperties } from "../inputs";
import { BalancerCannotStart, startBalancer } from "./balancer";
import { connectContainers, listNodeIds, listSpares, type Surge } from "./containers";
import { connectExaminer } from "./examiner";
import { startStopped } from "./health/restart";
import { isFirstStage, type Phase, type Stage } from "./machine";
import { connectOriginals } from "./originals";
import { progressOf } from "./progress";
import type { Connect } from "./run";
import { namesOf, type StageState } from "./stage";
import { toStep } from "./toStep";
import { connectTraffic, NO_TRAFFIC } from "./traffic";
import type { WaitingStages } from "./waitingStages";

/** Beyond the time limits of a phase, containers have to be created and stopped. */
const PHASE_MARGIN_S = 60;

/** One call from Pulumi for a resource of a rollout. */
export class Session {
  private constructor(
    private readonly stages: WaitingStages,
    private readonly step: StepProperties,
    private readonly context: Context,
    private readonly hasBalancer: boolean,
    private readonly surge?: Surge,
  ) {}

  /** Starts a stopped balancer, because without its checks a broken version would replace all nodes. */
  static async open(
    stages: WaitingStages,
    step: StepProperties,
    context: Context,
    surge?: Surge,
  ): Promise<Session> {
    // In a migration, the original containers hold the balancer's ports. A failed start is not an error, because a port
    // conflict can be the very reason why this update replaces the balancer.
    const started = startBalancer(step.balancer, context, !step.__isMigration);
    const hasBalancer = await started.catch((error: Error) => {
      if (!(error instanceof BalancerCannotStart)) throw error;
      context.log(
        "warning",
        `the balancer does not start, so it cannot check the new version first: ${error.message}`,
      );
      return false;
    });
    return new Session(stages, step, context, hasBalancer, surge);
  }

  readonly connect: Connect = (signal) => {
    const { hasBalancer, step, surge } = this;
    const context = { ...this.context, signal };
    const traffic = connectTraffic(step, context);
    // A migration has to see the balancer that Pulumi creates later.
    const fallback = step.__isMigration ? { ...NO_TRAFFIC, view: traffic.view } : NO_TRAFFIC;
    return {
      traffic: hasBalancer ? traffic : fallback,
      examiner: connectExaminer(step, context, surge),
      containers: connectContainers(step, context, surge),
      originals: connectOriginals(step, context),
      logInfo: (line, ephemeral) => context.log("info", line, ephemeral),
      showHeadline: context.showHeadline,
      reportPhase: (phase, state) => this.reportPhase(phase, state),
      reportFailure(kind, reason) {
        const siteType = findSiteType(context.urn);
        const text = reason && siteType ? nameArguments(reason, siteType) : reason;
        progressOf(step.balancer)?.fail(kind, text);
      },
    };
  };

  private async reportPhase(phase: Phase, state: StageState): Promise<void> {
    const { balancer, __compareSeconds: compareSeconds = 0 } = this.step;
    const { step, work } = toStep(phase, state);
    const seconds = this.context.timeoutSeconds + compareSeconds + PHASE_MARGIN_S;
    const reported = progressOf(balancer)?.enter(step, work, seconds);
    // Only a drain makes a node that serves look faulty. Any other wait would prolong the gap of a stop-first update.
    if (phase === "drain") await reported;
  }

  /** Reports which containers have the old version, before the first stage of this update changes one. */
  private async reportRollout({ stage }: StageState): Promise<void> {
    const { balancer, __containers: replaced, __suffix: service = "" } = this.step;
    const progress = progressOf(balancer);
    if (!progress || progress.hasRollout(service)) return;
    const ids = await listNodeIds(this.step);
    const outdated = ids.filter((id) => !Object.values(replaced).includes(id));
    const order = isFirstStage(stage) ? stage : undefined;
    progress.beginRollout({ service, order }, outdated.map(toShortContainerId));
  }

  /**
   * Runs the stage of a group, after which the leaving nodes have no requests. With a surge it is a first stage,
   * which tries the new version before it drains a node.
   *
   * @param previous the step of the current version, if that differs
   */
  async drainGroup(leaving: string[], previous = this.step): Promise<void> {
    const { hasBalancer, step, surge } = this;
    const state = await this.prepare("next group");
    state.leaving = leaving;
    state.previousHealth = previous.__health;
    // Without a balancer or running nodes, there are no visitors who could notice a broken version.
    if (!hasBalancer || !surge || surge.nodes.length === 0) return this.runGroup(state);

    const listSuccessors = (port: number) =>
      surge.nodes.map(({ address, hasAgent, name }) => ({ name, address, port, hasAgent }));
    state.stage = surge.inPlace ? "stop-first" : "start-first";
    state.successors = listSuccessors(step.__appPort);
    state.ids = {};
    state.pendingEdit = surge.pendingEdit;
    state.outages = surge.outages;
    state.currentPort = step.__currentPort;
    if (surge.inPlace) {
      state.isAdopted = surge.isAdopted;
      state.patienceMs = surge.patienceMs;
      // Pulumi records a changed check in the step's inputs even if the nodes then fail it.
      state.previousHealth = (await this.findPassedCheck()) ?? previous.__health;
      // An interrupted update can have left the old nodes out of the balancer. A recovery puts them back too.
      const { declared } = state.before;
      const undeclared = listSuccessors(previous.__appPort).filter(
        ({ name }) => leaving.includes(name) && !namesOf(declared).includes(name),
      );
      state.before = { ...state.before, declared: [...declared, ...undeclared] };
    }
    await this.runGroup(state);
  }

  /** Runs the last stage: the replaced nodes take over from the spare nodes. */
  async finish(): Promise<void> {
    const state = await this.prepare("last stage");
    state.leaving = state.sparesBefore;
    await this.run(state);
    progressOf(this.step.balancer)?.leave();
  }

  /**
   * Begins a migration before the first node exists.
   *
   * @param originals names of the containers of `docker compose up`
   * @param nodes all nodes of the service
   */
  async stopOriginals(originals: string[], nodes: DeclaredNode[]): Promise<void> {
    const state = await this.prepare("stop originals");
    state.originals = originals;
    state.successors = nodes;
    await this.run(state);
  }

  /** Completes a migration, and also begins it unless {@link stopOriginals} has. */
  async migrate(originals: string[]): Promise<void> {
    const begun = this.stages.findMigration(this.step);
    const state = await this.prepare(begun ? "stop-first migration" : "migration");
    state.originals = originals;
    state.visited = begun?.visited;
    await this.run(state);
  }

  /** Starts the nodes of earlier stages, and returns a stage that verifies them and in which no node leaves. */
  private async prepare(stage: Stage): Promise<StageState> {
    const { context, step } = this;
    const { containers, traffic } = this.connect(context.signal);
    const names = namesOf(step.__arrived);
    // An interrupted stop-first update can leave an old container parked: stopped and renamed. If the user then reverts
    // the edit, Pulumi sees no change and does not replace that node, so its container has to be restored here.
    await containers.unpark(names);
    const containerNames = names.map((name) => [name, containerNameOf(step, name)] as const);
    await startStopped(Object.fromEntries(containerNames), context);
    const [before, sparesBefore] = await Promise.all([traffic.view(), listSpares(step)]);
    const { __arrived: successors, __containers: ids, __health: previousHealth } = step;
    return { stage, successors, ids, leaving: [], before, sparesBefore, previousHealth };
  }

  /** @returns undefined if an unfinished update has replaced the nodes since their last check */
  private async findPassedCheck(): Promise<HealthCheck | undefined> {
    const check = this.surge?.lastCheck;
    if (!check) return undefined;
    const container = await connectContainers(this.step, this.context).inspect(check.node);
    return container?.id === check.id ? check.health : undefined;
  }

  private async runGroup(state: StageState): Promise<void> {
    await this.reportRollout(state);
    await this.run(state);
  }

  private run(state: StageState): Promise<void> {
    return this.stages.run(this.step, state, this.connect, this.context);
  }
}

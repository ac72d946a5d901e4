/**
 * The phases `replace` and `publish` are Pulumi's work, between two calls to this provider. A stage that reaches one of
 * them waits here, and the next call continues it:
 *
 * | Phase     | The stage began in                | It continues in                                        |
 * | --------- | --------------------------------- | ------------------------------------------------------ |
 * | `replace` | a `RollingStep`, or guard.ts      | `run`, when the next stage of its service begins       |
 * | `replace` | the first step of a migration     | `run`, when `SpareNodes` continues the migration       |
 * | `publish` | `SpareNodes`, during a migration  | `publish`, when `HaproxyConfig` has sent haproxy.cfg   |
 *
 * If Pulumi exits before that call, the phase counts as interrupted.
 */
import type { Context } from "../../lib/provider/resourceType";
import { serviceKeyOf, type StepProperties } from "../inputs";
import { isMigration, type PhaseOutcome } from "./machine";
import { runStage, type Connect, type Resume } from "./run";
import type { StageState } from "./stage";

interface WaitingStage {
  state: StageState;
  resume: Resume;
  cancelOnExit: () => void;
}

/** A migration can span other stages of its service, which must not end it. */
const migrationKeyOf = (step: StepProperties) => `${serviceKeyOf(step)} migration`;

/** The stages of one update that wait for Pulumi: for each service, at most one of a rollout and one of a migration. */
export class WaitingStages {
  private readonly byService = new Map<string, WaitingStage>();
  /** How long the new version of this update took to start, ms, by {@link serviceKeyOf}. */
  readonly startTimes = new Map<string, number>();

  /** The waiting stage of the step's service. */
  find(step: StepProperties): StageState | undefined {
    return this.byService.get(serviceKeyOf(step))?.state;
  }

  findMigration(step: StepProperties): StageState | undefined {
    return this.byService.get(migrationKeyOf(step))?.state;
  }

  /** Runs a stage until it ends or has to wait. Pulumi's call for it shows that the previous stage has succeeded. */
  async run(step: StepProperties, state: StageState, connect: Connect, context: Context) {
    const key = isMigration(state.stage) ? migrationKeyOf(step) : serviceKeyOf(step);
    await this.resume(key, "success");
    const resume = await runStage(state, connect, context.signal);
    if (state.startMs !== undefined) this.startTimes.set(key, state.startMs);
    if (!resume) return;
    const cancelOnExit = context.onExit(() => this.resume(key, "interruption"));
    this.byService.set(key, { state, resume, cancelOnExit });
  }

  /**
   * Sends haproxy.cfg to a balancer, and then continues the stages that wait for it.
   *
   * @param ids the container ids of the balancer's nodes
   * @throws Error if `push` or a stage fails, with the reports of the recoveries
   */
  async publish<T>(ids: string[], push: () => Promise<T>, signal: AbortSignal): Promise<T> {
    let result: T | undefined;
    let outcome: PhaseOutcome = "success";
    let failure: Error | undefined;
    try {
      result = await push();
    } catch (error) {
      outcome = signal.aborted ? "interruption" : "failure";
      failure = error as Error;
    }
    // The web service comes first. If it takes back the balancer's ports, the other services must follow.
    for (const [key, { state }] of [...this.byService].reverse()) {
      if (!Object.values(state.ids).some((id) => ids.includes(id))) continue;
      try {
        await this.resume(key, outcome, failure, signal);
      } catch (error) {
        if (outcome === "success") outcome = "failure";
        failure = error as Error;
      }
    }
    if (failure) throw failure;
    return result as T;
  }

  private async resume(key: string, outcome: PhaseOutcome, cause?: Error, signal?: AbortSignal) {
    const stage = this.byService.get(key);
    if (!stage) return;
    this.byService.delete(key);
    stage.cancelOnExit();
    await stage.resume(outcome, cause, signal);
  }
}

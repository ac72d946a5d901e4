/** Follows the table of machine.ts. */
import { NodeFailure } from "../../lib/haproxy/protocol/control";
import { isFaultOfNodes, reportFailure } from "./failure";
import {
  isExclusiveMigration,
  isFirstStage,
  isForPulumi,
  isRecovery,
  listPhases,
  nextPhase,
  type StageResult,
  type PhaseOutcome,
  type Phase,
  type PulumiPhase,
} from "./machine";
import { PHASES } from "./phases";
import { withoutLog } from "./progress";
import { CanaryFailure, namesOf, type Failure, type StageState, type RolloutTools } from "./stage";

/** Returns tools whose waits end when the signal aborts. */
export type Connect = (signal: AbortSignal) => RolloutTools;

/** Continues a stage after the phase that Pulumi does. @throws CodedError as {@link runStage} does */
export type Resume = (
  outcome: PhaseOutcome,
  cause?: Error,
  signal?: AbortSignal,
) => Promise<unknown>;

const UNCANCELLABLE = new AbortController().signal;

/**
 * Runs a stage until it ends, or until it is Pulumi's turn.
 *
 * @returns in the second case, the function that continues the stage
 * @throws CodedError with the cause of a failure, and with the versions that serve after the recovery
 */
export const runStage = (rollout: StageState, connect: Connect, signal: AbortSignal) =>
  runPhases(rollout, connect, signal, listPhases(rollout.stage)[0]);

async function runPhases(
  rollout: StageState,
  connect: Connect,
  signal: AbortSignal,
  first: Phase | StageResult,
  failure?: Failure,
): Promise<Resume | undefined> {
  const details: string[] = [];
  let phase = first;
  while (phase !== "done" && phase !== "failed") {
    await connect(signal).reportPhase(phase, rollout);
    if (isForPulumi(phase)) return resumeAfter(phase, rollout, connect);
    const phaseSignal = isRecovery(phase) ? UNCANCELLABLE : signal;
    let outcome: PhaseOutcome = "success";
    try {
      phaseSignal.throwIfAborted();
      const tools = connect(phaseSignal);
      tools.showHeadline(formatHeadline(phase, rollout));
      await PHASES[phase](rollout, tools, failure);
    } catch (error) {
      outcome = phaseSignal.aborted ? "interruption" : "failure";
      if (failure) {
        details.push(`The phase "${phase}" failed too: ${(error as Error).message}`);
      } else {
        failure = { phase, error: error as Error, isInterruption: phaseSignal.aborted };
        details.push(...(await saveLogsIfRejected(rollout, connect, failure)));
        announceFailure(rollout, connect, failure, details);
      }
    }
    phase = nextPhase(rollout.stage, phase, outcome);
  }
  if (!failure) return undefined;
  throw await reportFailure(rollout, connect(UNCANCELLABLE), failure, details);
}

/** What a phase does. The first 16 characters have to say it, because no more fit into 100 columns in the lab. */
function formatHeadline(phase: Phase, { leaving, originals = [], successors }: StageState): string {
  const format = (verb: string, names: string[]) =>
    names.length > 0 ? `${verb} ${names.join(", ")}` : "";
  if (isRecovery(phase)) return "recovering";
  switch (phase) {
    case "baseline":
      return format("checking", leaving);
    case "surge":
      return format("starting", namesOf(successors));
    case "drain":
      return format("draining", leaving);
    case "park":
      return format("stopping", leaving);
    case "switch":
      return format("stopping", originals);
    case "commit":
      return format("replacing", leaving);
    case "clean up":
      return format("removing", leaving);
    default:
      return format("checking", namesOf(successors));
  }
}

function isRejection({ stage }: StageState, failure: Failure): boolean {
  if (failure.isInterruption) return false;
  return isExclusiveMigration(stage)
    ? failure.phase === "probe"
    : isFirstStage(stage) && isFaultOfNodes(failure);
}

/** The recovery can take long, so the dashboard learns its cause first. */
function announceFailure(
  rollout: StageState,
  connect: Connect,
  failure: Failure,
  details: string[] = [],
): void {
  const otherKind = failure.isInterruption ? "interrupted" : "failed";
  const kind = isRejection(rollout, failure) ? "rejected" : otherKind;
  const { error } = failure;
  // The words of the engine or of Compose can contain a secret. The lines of a canary check are the balancer's own.
  const cause = error instanceof CanaryFailure ? error.message : withoutLog(error.message);
  const lines = [...(error instanceof NodeFailure ? [cause] : []), ...details];
  connect(UNCANCELLABLE).reportFailure(kind, lines.join("\n") || undefined);
}

/** Runs before the recovery removes the containers of the new version. @returns a line for the error message */
async function saveLogsIfRejected(
  rollout: StageState,
  connect: Connect,
  failure: Failure,
): Promise<string[]> {
  if (!isRejection(rollout, failure)) return [];
  try {
    const file = await connect(UNCANCELLABLE).containers.saveLogs(namesOf(rollout.successors));
    return file ? [`The full log of the new version: ${file}`] : [];
  } catch (error) {
    // A full disk or a log driver that cannot be read must not prevent the recovery.
    return [`The log of the new version could not be saved: ${(error as Error).message}`];
  }
}

const resumeAfter =
  (phase: PulumiPhase, rollout: StageState, connect: Connect): Resume =>
  (outcome, error = new Error("the update has ended early"), signal = UNCANCELLABLE) => {
    const isInterruption = outcome === "interruption";
    const failure = outcome === "success" ? undefined : { phase, error, isInterruption };
    if (failure) announceFailure(rollout, connect, failure);
    const next = nextPhase(rollout.stage, phase, outcome);
    return runPhases(rollout, connect, signal, next, failure);
  };

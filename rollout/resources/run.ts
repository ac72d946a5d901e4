/** Follows the table of machine.ts, and tells the user what a failure has left behind. */
import { NodeFailure } from "../../lib/haproxy/protocol/control";
import { CodedError } from "../../lib/provider/failureCode";
import { formatSet } from "../../lib/settings/hints";
import { suffixOf } from "../../lib/settings/nodeName";
import {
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
import { explainReturnToCompose, listServing, PHASES } from "./phases";
import { CanaryFailure, namesOf, type StageState, type RolloutTools } from "./stage";

/** Returns tools whose waits end when the signal aborts. */
export type Connect = (signal: AbortSignal) => RolloutTools;

/** Continues a stage after the phase that Pulumi does. @throws CodedError as {@link runStage} does */
export type Resume = (
  outcome: PhaseOutcome,
  cause?: Error,
  signal?: AbortSignal,
) => Promise<unknown>;

interface Failure {
  phase: Phase;
  error: Error;
  isInterruption: boolean;
}

/** The errors of the engine and of the hooks for a container that cannot start with its image. */
export const CANNOT_START =
  /exec: "|exec format error|unable to find (user|group)|(pre|post)_start\b/;

const PREVIOUS_VERSION = "previous version";

const TO_CONTINUE = "To continue: npx pulumi up";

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
    if (isForPulumi(phase)) return resumeAfter(phase, rollout, connect);
    const phaseSignal = isRecovery(phase) ? UNCANCELLABLE : signal;
    let outcome: PhaseOutcome = "success";
    try {
      phaseSignal.throwIfAborted();
      const tools = connect(phaseSignal);
      tools.showHeadline(formatHeadline(phase, rollout));
      await PHASES[phase](rollout, tools, failure?.isInterruption ?? false);
    } catch (error) {
      outcome = phaseSignal.aborted ? "interruption" : "failure";
      if (failure) {
        details.push(`The phase "${phase}" failed too: ${(error as Error).message}`);
      } else {
        failure = { phase, error: error as Error, isInterruption: phaseSignal.aborted };
        details.push(...(await saveLogsIfRejected(rollout, connect, failure)));
      }
    }
    phase = nextPhase(rollout.stage, phase, outcome);
  }
  if (!failure) return undefined;
  const versions = await reportVersions(rollout, connect(UNCANCELLABLE));
  const lines = [
    failure.error.message,
    ...details,
    `The rollout stopped in the phase "${failure.phase}". ${versions.text}`,
    ...listHints(rollout, failure),
  ];
  // If the previous version does not serve either, the cause may be elsewhere, such as in a database.
  const isVersionToBlame = versions.isPreviousServing && isFaultOfNodes(failure);
  const code = isVersionToBlame ? "version-failed" : "rollout-stopped";
  throw new CodedError(code, lines.join("\n"), { cause: failure.error });
}

/** What a phase does. The first 16 characters have to say it, because no more fit into 100 columns in the lab. */
function formatHeadline(phase: Phase, { leaving, originals = [], successors }: StageState): string {
  const format = (verb: string, names: string[]) =>
    names.length > 0 ? `${verb} ${names.join(", ")}` : "";
  if (isRecovery(phase)) return "recovering";
  switch (phase) {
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

/** Runs before the recovery removes the containers of the new version. @returns a line for the error message */
async function saveLogsIfRejected(
  { successors, stage }: StageState,
  connect: Connect,
  failure: Failure,
): Promise<string[]> {
  if (!isFirstStage(stage) || failure.isInterruption || !isFaultOfNodes(failure)) return [];
  try {
    const file = await connect(UNCANCELLABLE).containers.saveLogs(namesOf(successors));
    return file ? [`The full log of the new version: ${file}`] : [];
  } catch (error) {
    // A full disk or a log driver that cannot be read must not prevent the recovery.
    return [`The log of the new version could not be saved: ${(error as Error).message}`];
  }
}

/** Whether a phase has failed because of the nodes with the new version. */
function isFaultOfNodes({ error, phase }: Failure): boolean {
  switch (phase) {
    case "surge":
      // A busy engine or a full disk fails here too.
      return CANNOT_START.test(error.message);
    case "canary":
    case "verify":
    case "drain":
      // A fault of the balancer fails these phases too.
      return error instanceof NodeFailure;
    default:
      return false;
  }
}

const resumeAfter =
  (phase: PulumiPhase, rollout: StageState, connect: Connect): Resume =>
  (outcome, error = new Error("the update has ended early"), signal = UNCANCELLABLE) => {
    const isInterruption = outcome === "interruption";
    const failure = outcome === "success" ? undefined : { phase, error, isInterruption };
    const next = nextPhase(rollout.stage, phase, outcome);
    return runPhases(rollout, connect, signal, next, failure);
  };

/** Says which version serves where. Queries the balancer and the engine, because a recovery can fail too. */
async function reportVersions(
  rollout: StageState,
  tools: RolloutTools,
): Promise<{ text: string; isPreviousServing: boolean }> {
  try {
    const nodes = await groupByVersion(rollout, tools);
    const originals = await tools.originals.listRunning(rollout.originals ?? []);
    const groups = Object.entries({ "started by Docker Compose": originals, ...nodes })
      .filter(([, names]) => names.length > 0)
      .map(([version, names]) => `${names.join(", ")} (${version})`);
    const text = groups.length > 0 ? `Serving now: ${groups.join("; ")}.` : "No node serves.";
    return { text, isPreviousServing: PREVIOUS_VERSION in nodes };
  } catch (error) {
    const text = `It is not known which nodes serve: ${(error as Error).message}`;
    return { text, isPreviousServing: false };
  }
}

/** The names of the nodes that serve, by the version that they run. */
async function groupByVersion({ ids, sparesBefore, stage }: StageState, tools: RolloutTools) {
  const groups: Record<string, string[]> = {};
  for (const { id, name } of await listServing(tools)) {
    let version = id === ids[name] ? "new version" : PREVIOUS_VERSION;
    if (sparesBefore.includes(name)) {
      version = isFirstStage(stage) ? "version of an interrupted update" : "new version";
    }
    groups[version] ??= [];
    groups[version].push(name);
  }
  return groups;
}

function listHints(rollout: StageState, failure: Failure): string[] {
  const { successors, originals = [], stage } = rollout;
  const { error, isInterruption, phase } = failure;
  if (stage === "migration") {
    const nodesKept = `The nodes stay for the next attempt; ${explainReturnToCompose(successors[0].name)}`;
    const command = `docker stop ${originals.join(" ")} && npx pulumi up`;
    if (phase === "confirm" && !isInterruption) {
      const port = formatSet(`appPort${suffixOf(successors[0].name)}`, "PORT");
      return [
        nodesKept,
        `If the proxy forwards to another port than ${successors[0].port}: ${port}`,
        `To migrate without this check: ${command}`,
      ];
    }
    if (phase !== "probe" || isInterruption) return [nodesKept];
    return [
      nodesKept,
      `If they only fail while the original containers run, as with a locked file: ${command}`,
    ];
  }
  if (!isFirstStage(stage)) {
    const replaced = namesOf(successors).join(", ");
    return [replaced ? `${replaced} already got the new version. ${TO_CONTINUE}` : TO_CONTINUE];
  }
  // In these phases, an old container can be gone.
  if (phase === "commit" || phase === "replace") return [TO_CONTINUE];
  const untouched = rollout.before.hasOtherServices
    ? "No node of this service was replaced."
    : "No node was replaced.";
  if (error instanceof CanaryFailure) {
    return [`${untouched} To update without a canary check: ${formatSet("compareSeconds", 0)}`];
  }
  if (stage === "stop-first" || phase === "drain" || isInterruption) return [untouched];
  if (phase === "canary" && !isFaultOfNodes(failure)) return [untouched];
  // A lock or a connection limit can break a program that would work if it ran alone.
  const command = formatSet(`updateOrder${suffixOf(successors[0].name)}`, "stop-first");
  return [`${untouched} If the new version only fails while the current one runs: ${command}`];
}

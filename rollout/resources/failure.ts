/** Tells the user what a failed stage has left behind, and what to do next. */
import { reportedElsewhere } from "../../lib/engine/errors";
import { formatLog } from "../../lib/engine/logs";
import { NodeFailure } from "../../lib/haproxy/protocol/control";
import { CodedError } from "../../lib/provider/failureCode";
import { commandToRepeat, readRestart } from "../../lib/settings/restart";
import { formatSet, formatUnset } from "../../lib/settings/hints";
import { suffixOf } from "../../lib/settings/nodeName";
import { formatList } from "../../lib/text/formatList";
import { formatRestorePort } from "../restorePort";
import { CrashLoop } from "./health/crashLimit";
import { isExclusiveMigration, isFirstStage, isMigration } from "./machine";
import { explainReturnToCompose, listServing } from "./phases";
import {
  CanaryFailure,
  GateFailure,
  namesOf,
  type Failure,
  type StageState,
  type RolloutTools,
} from "./stage";

/** The errors of the engine and of the hooks for a container that cannot start with its image. */
export const CANNOT_START =
  /exec: "|exec format error|unable to find (user|group)|(pre|post)_start\b/;

const PREVIOUS_VERSION = "previous version";

const formatContinuation = () => `To continue: ${commandToRepeat()}`;

/** @param details lines on the recovery, which has ended */
export async function reportFailure(
  rollout: StageState,
  tools: RolloutTools,
  failure: Failure,
  details: string[],
): Promise<CodedError> {
  const versions = await reportVersions(rollout, tools);
  const outage = await explainOutage(rollout, tools, failure).catch(reportedElsewhere);
  const [state, ...hints] = outage ?? [versions.text, ...listHints(rollout, failure)];
  const lines = [
    failure.error.message,
    ...details,
    `The rollout stopped in the phase "${failure.phase}". ${state}`,
    ...explainPendingEdit(rollout, failure, versions.isPreviousServing),
    ...hints,
  ];
  // If the previous version does not serve either, the cause may be elsewhere, such as in a database.
  const isVersionToBlame = versions.isPreviousServing && isFaultOfNodes(failure);
  const code = isVersionToBlame ? "version-failed" : "rollout-stopped";
  return new CodedError(code, lines.join("\n"), { cause: failure.error });
}

/** The new version may only work with the edited haproxy.cfg. */
function explainPendingEdit(
  { pendingEdit, stage }: StageState,
  failure: Failure,
  isPreviousServing: boolean,
): string[] {
  // A container that does not start has never met the balancer, and crashes and gates do not involve it.
  const isAboutTraffic =
    failure.phase !== "surge" &&
    !(failure.error instanceof CrashLoop || failure.error instanceof GateFailure);
  if (!pendingEdit || !isFaultOfNodes(failure) || !isAboutTraffic) return [];
  const nodes = stage === "stop-first" ? "new nodes" : "spare nodes";
  const files = formatList(pendingEdit.files);
  const lines = [`The ${nodes} ran with the previous haproxy.cfg, without your edit of ${files}.`];
  // A spare balancer can refuse an edit only with the help of nodes that serve.
  if (pendingEdit.canBeRefused && isPreviousServing) {
    lines.push(
      "If the new version needs that edit, deploy the edit alone first. A spare balancer checks it with the current nodes.",
    );
  }
  return lines;
}

/** @returns lines if stop-first has started the previous version again, and no node works */
async function explainOutage(
  { before, ids, leaving, stage }: StageState,
  tools: RolloutTools,
  failure: Failure,
) {
  const [node] = leaving;
  const wasStopped = stage === "stop-first" && !["baseline", "drain"].includes(failure.phase);
  if (!wasStopped || !node) return undefined;
  const view = await tools.traffic.view();
  const serving = await listServing(tools, view);
  if (serving.some(({ name }) => !view.failing?.includes(name))) return undefined;
  const container = await tools.containers.inspect(node);
  if (!container || container.id === ids[node]) return undefined;

  const wasHealthy = before.serving.includes(node) && !before.failing?.includes(node);
  const service = suffixOf(node).slice(1);
  const symptom = serving.length > 0 ? "fails its health check" : "does not start again";
  const lines = [
    `${service ? `The service ${service}` : "The site"} is down: the previous version ${symptom}.`,
    ...formatLog(`${node} (${PREVIOUS_VERSION})`, await tools.containers.readLog(node)),
  ];
  if (readRestart()) return [...lines, ...explainFailedRestart(failure)];
  return [
    ...lines,
    wasHealthy
      ? "The release may have migrated the data, or changed files that the node mounts, such as its source code. Nothing reverts either."
      : "It was already failing before it was stopped. Either a job or an earlier attempt has migrated the data, or a service such as the database is down.",
    ...explainWayForward(failure),
  ];
}

const explainFailedRestart = (failure: Failure): string[] => [
  ...(isFaultOfNodes(failure)
    ? ["The image is the same, so check the mounted files and the other services."]
    : []),
  `To try again: ${commandToRepeat()}`,
];

function explainWayForward(failure: Failure): string[] {
  const goal = "To deploy the new version after all";
  if (failure.error instanceof CanaryFailure) return explainSkippingCanary(goal);
  return [
    `${goal}${isFaultOfNodes(failure) ? ", fix its error above, and run" : ""}: npx pulumi up`,
  ];
}

const explainSkippingCanary = (goal: string) => [
  `${goal}: ${formatSet("compareSeconds", 0, { deploys: true })}`,
  `Then turn the canary check on again: ${formatUnset("compareSeconds")}`,
];

/** Whether a phase has failed because of the nodes with the new version. */
export function isFaultOfNodes({ error, phase }: Failure): boolean {
  switch (phase) {
    case "surge":
      // A busy engine or a full disk fails here too.
      return CANNOT_START.test(error.message);
    case "examine":
    case "canary":
    case "verify":
    case "drain":
      // A fault of the balancer fails these phases too.
      return error instanceof NodeFailure;
    default:
      return false;
  }
}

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
    const isPreviousServing = PREVIOUS_VERSION in nodes;
    if (isPreviousServing && rollout.outages) {
      const lines = [
        `The previous version is incomplete: ${formatList(rollout.outages)}.`,
        "To restore it, revert your edits and run: npx pulumi up",
      ];
      return { text: lines.join("\n"), isPreviousServing };
    }
    const text = groups.length > 0 ? `Serving now: ${groups.join("; ")}.` : "No node serves.";
    return { text, isPreviousServing };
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
  const { successors, stage } = rollout;
  const { error, isInterruption, phase } = failure;
  if (isMigration(stage)) return listMigrationHints(rollout, failure);
  if (!isFirstStage(stage)) {
    const replaced = namesOf(successors).join(", ");
    const done = replaced && `${replaced} already got the new version. `;
    return [done + formatContinuation()];
  }
  // In these phases, an old container can be gone.
  if (phase === "commit" || phase === "replace") return [formatContinuation()];
  const untouched = rollout.before.hasOtherServices
    ? "No node of this service was replaced."
    : "No node was replaced.";
  if (readRestart()) return [untouched, ...explainFailedRestart(failure)];
  if (error instanceof CanaryFailure) {
    return [
      untouched,
      ...explainSkippingCanary(
        "Only if these errors are intended, deploy without the canary check",
      ),
    ];
  }
  const portHints = listPortHints(rollout, failure);
  if (portHints) return [untouched, ...portHints];
  if (stage === "stop-first" || phase === "drain" || isInterruption) return [untouched];
  if (phase !== "surge" && !isFaultOfNodes(failure)) return [untouched];
  // A lock or a connection limit can break a program that would work if it ran alone.
  const command = formatSet(`updateOrder${suffixOf(successors[0].name)}`, "stop-first");
  return [
    `${untouched} If the new version only fails while the current one runs: ${command}`,
    "With that order, requests wait during each update, and a broken version takes the site down until it is rejected.",
  ];
}

function listMigrationHints(
  { originals = [], stage, successors }: StageState,
  { isInterruption, phase }: Failure,
): string[] {
  const [{ name, port }] = successors;
  const nodes = isExclusiveMigration(stage)
    ? "The next attempt creates the nodes again"
    : "The nodes stay for the next attempt";
  const hints = [`${nodes}; ${explainReturnToCompose(name)}`];
  if (isInterruption) return hints;
  if (phase === "confirm") {
    hints.push(
      `If the proxy forwards to another port than ${port}: ${formatSet(`appPort${suffixOf(name)}`, "PORT")}`,
      `To switch without this check: docker stop ${originals.join(" ")} && npx pulumi up`,
      "The site is then down until the nodes serve. If they fail, the original containers do not return by themselves.",
    );
  }
  if (phase === "probe" && stage === "migration") {
    const command = formatSet(`updateOrder${suffixOf(name)}`, "stop-first", { deploys: true });
    hints.push(
      `If they only fail while the original containers run, as with a locked file: ${command}`,
      "With that order, the site is down until the nodes serve, and requests wait during each later update.",
    );
  }
  return hints;
}

/** @returns undefined unless this is a rollback whose port can explain the failure */
function listPortHints({ currentPort, successors }: StageState, failure: Failure) {
  if (!currentPort || failure.phase !== "canary" || !isFaultOfNodes(failure)) return undefined;
  const [{ port }] = successors;
  const remedy = formatRestorePort(port, currentPort.source);
  // The error has the remedy if the node was seen listening on another port. A crash or an image without `cat` hides that.
  if (failure.error.message.includes(remedy)) return [];
  if (currentPort.otherPort === undefined) return undefined;
  return [
    `The earlier version had port ${port}. If it now gets port ${currentPort.otherPort}, ${remedy}.`,
  ];
}

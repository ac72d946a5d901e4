/** Translates the phases of machine.ts into the fewer steps that `status` and the dashboard show. */
import type { UpdateReport, UpdateStep } from "../../lib/haproxy/protocol/update";
import { isFirstStage, isMigration, isRecovery, type Phase } from "./machine";
import { assignWork } from "./progress";
import { namesOf, type StageState } from "./stage";

export function toStep(
  phase: Phase,
  { leaving, sparesBefore, stage, successors }: StageState,
): { step: UpdateStep; work: UpdateReport["work"] } {
  const starting = assignWork(namesOf(successors), "starting");
  // A first stage also drains the spare nodes of an interrupted update.
  const leftovers = assignWork(isFirstStage(stage) ? sparesBefore : [], "removing");
  const replacing = { ...leftovers, ...assignWork(leaving, "replacing") };
  if (isRecovery(phase)) {
    const withdrawn = assignWork(isFirstStage(stage) ? namesOf(successors) : [], "removing");
    return { step: "restoring", work: { ...withdrawn, ...assignWork(leaving, "restoring") } };
  }
  if (isMigration(stage)) return { step: "switching", work: starting };
  if (stage === "last stage" && phase !== "verify" && leaving.length > 0) {
    return { step: "cleaning", work: assignWork(leaving, "removing") };
  }
  const isStopFirst = stage === "stop-first";
  switch (phase) {
    case "baseline":
      return { step: isStopFirst ? "stopping" : "starting", work: {} };
    case "surge":
    case "examine":
    case "canary":
      return { step: "starting", work: starting };
    case "verify":
      return { step: isStopFirst ? "starting" : "replacing", work: starting };
    case "drain":
    case "park":
      return { step: isStopFirst ? "stopping" : "replacing", work: replacing };
    default:
      return { step: "replacing", work: replacing };
  }
}

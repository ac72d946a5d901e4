/** Decides from the balancer's report whether an update runs, or how the last one has ended. Pure functions. */
import type { UpdateFailure, UpdateReport, UpdateStep } from "../haproxy/protocol/update";

export interface SiteUpdate extends Partial<UpdateReport> {
  /** An update with a `failure` is `running` until it has recovered. */
  state: "running" | "done" | UpdateFailure["kind"];
  /** The current step, or the last one. Absent if only the stack's lock shows that an update runs. */
  step?: UpdateStep;
}

/** What the computer that reads the site knows itself. */
export interface LocalFacts {
  /** Whether a process that runs has locked the stack. Only the locks of a local state are visible. */
  isLocked?: boolean;
  /** Whether the process that has sent the report is known to have exited. */
  isSenderDead?: boolean;
}

/** @returns undefined if nothing is known about an update */
export function assessUpdate(
  report: UpdateReport | undefined,
  { isLocked, isSenderDead }: LocalFacts,
): SiteUpdate | undefined {
  const withUnknownStep = isLocked ? ({ state: "running" } as const) : undefined;
  if (!report) return withUnknownStep;
  const { deadline, endedAt, failure, steps } = report;
  const step = steps.at(-1)!;
  const known = { ...report, step };
  if (endedAt !== undefined) return { state: failure?.kind ?? "done", ...known };
  if (!isSenderDead && Date.now() <= deadline) return { state: "running", ...known };
  const interruption = { kind: "interrupted", step } as const;
  return withUnknownStep ?? { state: "interrupted", ...known, failure: failure ?? interruption };
}

export const isRunning = (update?: SiteUpdate): update is SiteUpdate & { state: "running" } =>
  update?.state === "running";

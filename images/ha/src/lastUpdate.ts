import type { CanaryCounts, UpdateReport } from "../../../lib/haproxy/protocol/update";
import type { Broadcast } from "./broadcast";

/** The latest report of an update. It is only in memory, so a new or restarted balancer has none. */
export class LastUpdate {
  report?: UpdateReport;

  constructor(private readonly broadcast: Broadcast) {}

  record(report: UpdateReport): void {
    const last = this.report;
    const isSameRollout =
      last?.startedAt === report.startedAt && last.rollout?.service === report.rollout?.service;
    this.report = { ...report, canary: (isSameRollout ? last.canary : undefined) ?? report.canary };
    this.broadcast.publish({ what: "update", report: this.report });
  }

  /** Watchers get the counts with the next views. */
  recordCanary(canary: CanaryCounts): void {
    if (this.report) this.report = { ...this.report, canary };
  }
}

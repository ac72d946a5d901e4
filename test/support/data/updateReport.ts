import type { UpdateReport } from "../../../lib/haproxy/protocol/update";

/** The report of an update that has just begun on another computer. */
export const buildReport = (fields: Partial<UpdateReport> = {}): UpdateReport => ({
  startedAt: Date.now(),
  deadline: Date.now() + 60_000,
  sender: { hostname: "another computer", pid: 1 },
  steps: ["preparing"],
  work: {},
  outdated: {},
  ...fields,
});

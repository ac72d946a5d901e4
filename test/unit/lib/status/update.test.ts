import type { UpdateReport } from "../../../../lib/haproxy/protocol/update";
import { assessUpdate, type LocalFacts } from "../../../../lib/status/update";
import { buildReport } from "../../../support/data/updateReport";

const rejection = { kind: "rejected", step: "starting" } as const;
const overdue = { deadline: Date.now() - 1 };
const ended = { endedAt: Date.now(), ...overdue };

test.each<[string, Partial<UpdateReport> | undefined, LocalFacts, string | undefined]>([
  ["no report and no lock", undefined, {}, undefined],
  ["only a lock", undefined, { isLocked: true }, "running, undefined"],
  ["a report within its deadline", {}, {}, "running, preparing"],
  ["a recovery", { failure: rejection }, {}, "running, preparing"],
  ["a report past its deadline", overdue, {}, "interrupted, preparing"],
  ["a report whose sender has exited", {}, { isSenderDead: true }, "interrupted, preparing"],
  ["an overdue report and a lock", overdue, { isLocked: true }, "running, undefined"],
  ["a last report", ended, { isSenderDead: true }, "done, preparing"],
  [
    "a rejection, while the next update asks",
    { ...ended, failure: rejection },
    { isLocked: true },
    "rejected, preparing",
  ],
])("the update with %s", (_, fields, facts, expected) => {
  const update = assessUpdate(fields && buildReport(fields), facts);
  expect(update && `${update.state}, ${update.step}`).toBe(expected);
});

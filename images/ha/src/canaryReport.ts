/** Formats the result of a canary check for the user. */
import { HANGS_AFTER_S } from "./canaryRounds";
import { percent } from "./errorRates";
import {
  countErrors,
  hasUnexplainedErrors,
  listWorsePages,
  totalErrors,
  TRUNCATED,
  type Page,
  type Tally,
} from "./judgeCanary";
import type { Report } from "./readiness";

export const ROLLBACK_ADVICE = " If it is the release, run: npx scaling-lab rollback";

const MAX_PAGES_SHOWN = 5;

export interface CanaryResult extends Report {
  /** Why the canary check failed; absent if it passed. */
  worse?: string;
}

const fail = (lines: string[]): CanaryResult => ({
  notes: [],
  warnings: [],
  worse: lines.join("\n  "),
});

export const reportDown = () => fail(["the new version stopped passing its health check"]);

/** The same pages as if every slow request had succeeded. */
function withoutHangs(pages: Page[]): Page[] {
  const asOk = (tally: Tally) => ({ ...tally, ok: tally.ok + tally.hanging, hanging: 0 });
  return pages.map(({ before, canary, current, name }) => {
    return { name, before: asOk(before), canary: asOk(canary), current: asOk(current) };
  });
}

export function reportWorse(pages: Page[]): CanaryResult {
  const hasErrors = listWorsePages(withoutHangs(pages)).length > 0;
  const verdict = hasErrors ? "has a higher error rate" : "is too slow";
  return fail([`the new version ${verdict}`, ...formatPages(listWorsePages(pages))]);
}

export function reportPass(allPages: Page[]): CanaryResult {
  const pages = allPages.filter(({ name }) => name !== TRUNCATED);
  const errors = withoutHangs(pages);
  const canary = totalErrors(errors, "canary");
  const current = totalErrors(errors, "current");
  if (canary.requests === 0) {
    return { notes: ["canary check: the new version got no requests"], warnings: [] };
  }
  const rate = `${percent(canary)} of ${canary.requests} requests to the new version failed`;
  const hanging = pages.reduce((sum, page) => sum + page.canary.hanging, 0);
  const slow =
    hanging > 0 ? `; ${hanging} were slow, with no response within ${HANGS_AFTER_S} s` : "";
  if (hasUnexplainedErrors(pages)) {
    const warning =
      `${rate}, and ${percent(totalErrors(errors, "before"))} before the update${slow}. The previous version got too few requests to tell ` +
      `whether the cause is the release or, for example, a database.${ROLLBACK_ADVICE}`;
    return { notes: [], warnings: [warning] };
  }
  const other = current.requests > 0 ? `, and ${percent(current)} to the previous one` : "";
  return { notes: [`canary check: ${rate}${other}${slow}`], warnings: [] };
}

const FAILURES: [keyof Tally, string][] = [
  ["clientErrors", "returned 4xx"],
  ["serverErrors", "returned 5xx"],
  ["broken", "lost their connection"],
  ["hanging", `got no response within ${HANGS_AFTER_S} s`],
];

/** A line for each page, the worst first. */
function formatPages(pages: Page[]): string[] {
  const failed = (tally: Tally) => FAILURES.reduce((sum, [kind]) => sum + tally[kind], 0);
  const sorted = pages.toSorted((a, b) => failed(b.canary) - failed(a.canary));
  return sorted.slice(0, MAX_PAGES_SHOWN).map(({ before, canary, current, name }) => {
    const [kind, outcome] = FAILURES.toSorted(([a], [b]) => canary[b] - canary[a])[0];
    const ratio = (tally: Tally) => `${tally[kind]} of ${countErrors([tally]).requests}`;
    const hasControl = countErrors([current]).requests > 0;
    const other = hasControl
      ? `${ratio(current)} on the current version`
      : `${ratio(before)} before`;
    // Visitors choose the paths, and Pulumi and terminals interpret some characters as control sequences.
    const page = name.replace(/[^\w /.*~@%:+,=-]/g, "?");
    return `${page}: ${ratio(canary)} requests ${outcome}, and ${other}`;
  });
}

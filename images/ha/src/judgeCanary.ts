/** Decides whether visitors get worse responses from a new version. canary.ts collects the numbers. */
import type { Count } from "../../../lib/haproxy/protocol/watch";
import { isWorse, rateOf, sum } from "./errorRates";

/** The requests for one page, by their outcome. */
export interface Tally {
  ok: number;
  clientErrors: number;
  serverErrors: number;
  /** The connection broke. A visitor can have got the response of another node. */
  broken: number;
  /** No response for so long that visitors give up. */
  hanging: number;
  /** No response yet, although the round of these requests is over. */
  late: number;
}

export const NO_REQUESTS: Tally = {
  ok: 0,
  clientErrors: 0,
  serverErrors: 0,
  broken: 0,
  hanging: 0,
  late: 0,
};

/** A page on the new version, on the current one at the same time, and in the minute before the canary check. */
export interface Page {
  /** Such as `GET /orders/*`. */
  name: string;
  canary: Tally;
  current: Tally;
  before: Tally;
}

/** The name under which responses that break off are compared, as if they were a page. */
export const TRUNCATED = "responses that had begun";

/** Counts the requests that have ended in one way, or that hang, among all whose outcome is known. */
const countBy =
  (failed: (tally: Tally) => number) =>
  (tallies: Tally[]): Count =>
    sum(
      tallies.map((it) => ({
        requests: it.ok + it.clientErrors + it.serverErrors + it.broken + it.hanging,
        failed: failed(it),
      })),
    );

/** These failures can also come from a service that both versions need, such as a database. */
export const countErrors = countBy((it) => it.serverErrors + it.broken + it.hanging);
const countClientErrors = countBy((it) => it.clientErrors);

/** The errors of all these pages on one version, or before the check. */
export const totalErrors = (pages: Page[], side: "canary" | "current" | "before") =>
  countErrors(pages.map((page) => page[side]));

/** A page's failures of one kind on the new version, and what they are measured against. */
interface Comparison {
  page: Page;
  canary: Count;
  control: Count;
}

/** A lower rate of 4xx is normal for a page that works, for example because visitors mistype. */
const LEAST_CLIENT_ERROR_RATE = 0.4;
/** Open tabs ask the new version for the files of the old one, whose names have a hash. */
const VERSIONED_FILE = /\.(m?js|css|map|woff2?)$/;

/** Whether a page failed about as often before. It can fail for only one visitor, who is now on the new version. */
function wasBroken({ before, canary, current }: Page, count: typeof countErrors): boolean {
  const earlier = count([before]);
  return earlier.failed > 0 && 2 * rateOf(earlier) >= rateOf(count([canary, current]));
}

/** Only requests at the same time can show that the release is the cause of 5xx, hangs and broken connections. */
const compareErrors = (pages: Page[]): Comparison[] =>
  pages
    .filter((page) => !wasBroken(page, countErrors))
    .map((page) => ({
      page,
      canary: countErrors([page.canary]),
      control: countErrors([page.current]),
    }));

/** A 4xx counts only on a page that has worked, because bots probe for pages that never existed. */
const compareClientErrors = (pages: Page[]): Comparison[] =>
  pages
    .filter(({ before, current, name }) => before.ok + current.ok > 0 && !VERSIONED_FILE.test(name))
    .filter((page) => !wasBroken(page, countClientErrors))
    .map((page) => ({
      page,
      canary: countClientErrors([page.canary]),
      control: countClientErrors([page.current, page.before]),
    }));

/** Pages such as `/posts/first` and `/posts/second` are too rare to be compared one by one. */
const sectionOf = ({ page }: Comparison) => page.name.split("/")[1];

/** The comparisons of the sections that both versions have served. A page that only one has served counts once. */
function listShared(all: Comparison[]): Comparison[] {
  const sections = (side: "canary" | "control") =>
    new Set(all.filter((it) => it[side].requests > 0).map(sectionOf));
  const ofCanary = sections("canary");
  const ofControl = sections("control");
  return all
    .filter((it) => ofCanary.has(sectionOf(it)) && ofControl.has(sectionOf(it)))
    .map((it) => {
      if (it.control.requests > 0) return it;
      const { failed, requests } = it.canary;
      return { ...it, canary: { requests: Math.min(requests, 1), failed: Math.min(failed, 1) } };
    });
}

/** The pages that are worse, each by itself or else all together. */
function findWorse(all: Comparison[], leastRate = 0): Comparison[] {
  const isClear = (some: Comparison[]) => {
    const canary = sum(some.map((it) => it.canary));
    return rateOf(canary) >= leastRate && isWorse(canary, sum(some.map((it) => it.control)));
  };
  const single = all.filter((it) => isClear([it]));
  if (single.length > 0) return single;
  const shared = listShared(all);
  return isClear(shared) ? shared.filter(({ canary }) => canary.failed > 0) : [];
}

/** The pages on which the new version fails and the current one does not. The canary check fails if there are any. */
export function listWorsePages(pages: Page[]): Page[] {
  const worse = [
    ...findWorse(compareErrors(pages)),
    ...findWorse(compareClientErrors(pages), LEAST_CLIENT_ERROR_RATE),
  ];
  return [...new Set(worse.map(({ page }) => page))];
}

const hasControl = (pages: Page[]) => totalErrors(pages, "current").requests > 0;

/** Whether more requests could still show that the new version is worse. If not, the canary check can end early. */
function isSuspicious(pages: Page[]): boolean {
  // Some of the late requests will hang.
  const assumeWorst = (it: Tally) => ({ ...it, hanging: it.hanging + it.late });
  const errors = compareErrors(
    pages.map((it) => ({
      ...it,
      canary: assumeWorst(it.canary),
      current: assumeWorst(it.current),
    })),
  );
  const clientErrors = compareClientErrors(pages).filter(
    ({ canary }) => rateOf(canary) >= LEAST_CLIENT_ERROR_RATE,
  );
  return [...(hasControl(pages) ? errors : []), ...clientErrors].some(
    ({ canary, control }) => rateOf(canary) > 2 * rateOf(control),
  );
}

/** The longest canary check has this many rounds. */
export const ROUNDS = 8;
/** A version without anything suspicious passes after this many, or after the first if it has shown enough. */
const USUAL_ROUNDS = 2;
/** After this many, the requests of the usual rounds have a response, or hang. */
const HANG_ROUNDS = 4;
const ENOUGH_RESPONSES = 50;
/** A page with this many requests in a minute would probably reach the new version in the usual time. */
const REGULAR_PAGE_REQUESTS = 12;

/**
 * Whether the new version has served many requests, and has been asked for each page that visitors open regularly.
 *
 * @param before has also the pages that nobody has asked for during the check
 */
function hasShownEnough(pages: Page[], before: ReadonlyMap<string, Tally>): boolean {
  const asked = pages.filter(({ canary }) => countErrors([canary]).requests + canary.late > 0);
  const regular = [...before].filter(
    ([, it]) => countErrors([it]).requests >= REGULAR_PAGE_REQUESTS,
  );
  const responses = pages.filter(({ name }) => name !== TRUNCATED);
  return (
    totalErrors(responses, "canary").requests >= ENOUGH_RESPONSES &&
    regular.every(([name]) => asked.some((page) => page.name === name))
  );
}

/** @param rounds number of those that are over */
export function judgeCanary(
  pages: Page[],
  before: ReadonlyMap<string, Tally>,
  rounds: number,
): "fail" | "pass" | "continue" {
  if (listWorsePages(pages).length > 0) return "fail";
  if (rounds >= ROUNDS) return "pass";
  if (rounds < (hasShownEnough(pages, before) ? 1 : USUAL_ROUNDS)) return "continue";
  // Without a control group, hanging requests lead only to a warning. It takes some rounds to see whether there are any.
  const mayHang =
    rounds < HANG_ROUNDS &&
    !hasControl(pages) &&
    pages.some(({ canary }) => canary.late + canary.hanging > 0);
  return mayHang || isSuspicious(pages) ? "continue" : "pass";
}

/** Whether clearly more requests fail than before, although nothing shows that the current version would do better. */
export function hasUnexplainedErrors(pages: Page[]): boolean {
  const compared = compareErrors(pages).map(({ page }) => page);
  const before = totalErrors(compared, "before");
  const canary = totalErrors(compared, "canary");
  const control = totalErrors(compared, "current");
  return isWorse(canary, before) && rateOf(canary) > 2 * rateOf(control);
}

/** Decides whether a canary check passes or fails. canary.ts collects the numbers. */
import type { Count } from "../../../lib/haproxy/protocol/update";
import { isWorse, rateOf, sum } from "./errorRates";

/** The requests for one page, by their outcome. */
export interface Tally {
  ok: number;
  clientErrors: number;
  serverErrors: number;
  /** The connection broke. After a retry, the visitor may have received a response from another node. */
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

/** A page's requests on the new version, on the current version at the same time, and in the minute before. */
export interface Page {
  /** Such as `GET /orders/*`. */
  name: string;
  canary: Tally;
  current: Tally;
  before: Tally;
}

/** The name under which responses that break off are compared, as if they were a page. */
export const TRUNCATED = "truncated responses";

/** Returns a function that counts one kind of failure among all requests whose outcome is known. */
const countBy =
  (failed: (tally: Tally) => number) =>
  (tallies: Tally[]): Count =>
    sum(
      tallies.map((tally) => ({
        requests: tally.ok + tally.clientErrors + tally.serverErrors + tally.broken + tally.hanging,
        failed: failed(tally),
      })),
    );

/** Counts 5xx, broken connections and hangs. These can also come from a shared dependency, such as a database. */
export const countErrors = countBy((tally) => tally.serverErrors + tally.broken + tally.hanging);
const countClientErrors = countBy((tally) => tally.clientErrors);

/** The errors of all these pages on one version, or before the check. */
export const totalErrors = (pages: Page[], side: "canary" | "current" | "before") =>
  countErrors(pages.map((page) => page[side]));

/** A page's failures of one kind on the new version and in the control group. */
interface Comparison {
  page: Page;
  canary: Count;
  control: Count;
}

/** A lower rate of 4xx is normal for a page that works, for example because visitors mistype. */
const MIN_CLIENT_ERROR_RATE = 0.4;
/** Open tabs request the old version's files from the new version, and these files have a hash in their names. */
const VERSIONED_FILE = /\.(m?js|css|map|woff2?)$/;

/** Whether a page failed about as often before. A page may fail for only one visitor, who is now on the new version. */
function wasBroken({ before, canary, current }: Page, count: typeof countErrors): boolean {
  const earlier = count([before]);
  return earlier.failed > 0 && 2 * rateOf(earlier) >= rateOf(count([canary, current]));
}

/**
 * Requests to an old node that has died are retried until a health check notices it. These retries must not excuse a
 * new version that fails in another way.
 */
function ignoreRetries(page: Page): Page {
  const { before, canary, current } = page;
  if (canary.broken >= canary.serverErrors + canary.hanging) return page;
  const asOk = (tally: Tally) => ({ ...tally, ok: tally.ok + tally.broken, broken: 0 });
  return { ...page, before: asOk(before), current: asOk(current) };
}

/** Only simultaneous requests can show that the release is the cause of 5xx, hangs and broken connections. */
const compareErrors = (pages: Page[]): Comparison[] =>
  pages
    .map(ignoreRetries)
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

/** The first segment of the path. Pages such as `/posts/first` get too few requests to be compared one by one. */
const sectionOf = ({ page }: Comparison) => page.name.split("/")[1];

/** Keeps the sections that both versions have served. A page that only the new version has served counts once. */
function listShared(comparisons: Comparison[]): Comparison[] {
  const sections = (side: "canary" | "control") =>
    new Set(comparisons.filter((comparison) => comparison[side].requests > 0).map(sectionOf));
  const ofCanary = sections("canary");
  const ofControl = sections("control");
  return comparisons
    .filter(
      (comparison) => ofCanary.has(sectionOf(comparison)) && ofControl.has(sectionOf(comparison)),
    )
    .map((comparison) => {
      if (comparison.control.requests > 0) return comparison;
      const { failed, requests } = comparison.canary;
      return {
        ...comparison,
        canary: { requests: Math.min(requests, 1), failed: Math.min(failed, 1) },
      };
    });
}

/** Finds the pages that are worse individually or, if there are none, in total. */
function findWorse(comparisons: Comparison[], minRate = 0): Comparison[] {
  const isClearlyWorse = (group: Comparison[]) => {
    const canary = sum(group.map((comparison) => comparison.canary));
    return (
      rateOf(canary) >= minRate &&
      isWorse(canary, sum(group.map((comparison) => comparison.control)))
    );
  };
  const single = comparisons.filter((comparison) => isClearlyWorse([comparison]));
  if (single.length > 0) return single;
  const shared = listShared(comparisons);
  return isClearlyWorse(shared) ? shared.filter(({ canary }) => canary.failed > 0) : [];
}

/** The pages on which the new version fails and the current one does not. The canary check fails if there are any. */
export function listWorsePages(pages: Page[]): Page[] {
  const worse = [
    ...findWorse(compareErrors(pages)),
    ...findWorse(compareClientErrors(pages), MIN_CLIENT_ERROR_RATE),
  ];
  return [...new Set(worse.map(({ page }) => page))];
}

const hasControl = (pages: Page[]) => totalErrors(pages, "current").requests > 0;

/** Whether more requests could still make the canary check fail. If not, the check can finish early. */
function isSuspicious(pages: Page[]): boolean {
  // Some of the late requests will hang.
  const assumeWorst = (tally: Tally) => ({ ...tally, hanging: tally.hanging + tally.late });
  const errors = compareErrors(
    pages.map((page) => ({
      ...page,
      canary: assumeWorst(page.canary),
      current: assumeWorst(page.current),
    })),
  );
  const clientErrors = compareClientErrors(pages).filter(
    ({ canary }) => rateOf(canary) >= MIN_CLIENT_ERROR_RATE,
  );
  return [...(hasControl(pages) ? errors : []), ...clientErrors].some(
    ({ canary, control }) => rateOf(canary) > 2 * rateOf(control),
  );
}

/** The longest canary check has this many rounds. */
export const ROUNDS = 8;
/** An unsuspicious version passes after this many rounds, or after the first if there are enough samples. */
const USUAL_ROUNDS = 2;
/** After this many rounds, every request of the usual rounds has a response or counts as hanging. */
const HANG_ROUNDS = 4;
const ENOUGH_RESPONSES = 50;
/** A page with this many requests in a minute would probably reach the new version in the usual time. */
const REGULAR_PAGE_REQUESTS = 12;

/**
 * Whether the new version has served many requests, including one for each page that visitors open regularly.
 *
 * @param before also contains the pages that nobody has requested during the check
 */
function hasEnoughSamples(pages: Page[], before: ReadonlyMap<string, Tally>): boolean {
  const requested = pages.filter(({ canary }) => countErrors([canary]).requests + canary.late > 0);
  const regular = [...before].filter(
    ([, tally]) => countErrors([tally]).requests >= REGULAR_PAGE_REQUESTS,
  );
  const responses = pages.filter(({ name }) => name !== TRUNCATED);
  return (
    totalErrors(responses, "canary").requests >= ENOUGH_RESPONSES &&
    regular.every(([name]) => requested.some((page) => page.name === name))
  );
}

/** @param rounds number of finished rounds */
export function judgeCanary(
  pages: Page[],
  before: ReadonlyMap<string, Tally>,
  rounds: number,
): "fail" | "pass" | "continue" {
  if (listWorsePages(pages).length > 0) return "fail";
  if (rounds >= ROUNDS) return "pass";
  if (rounds < (hasEnoughSamples(pages, before) ? 1 : USUAL_ROUNDS)) return "continue";
  // Without a control group, hanging requests only cause a warning. It takes a few rounds to detect them.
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

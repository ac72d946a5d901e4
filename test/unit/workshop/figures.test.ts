import { compare } from "../../../workshop/bench";
import type { Moment } from "../../../tools/autoscale/decide";
import { count, planDay, toHtml } from "../../../workshop/blackfriday";
import { chooseNodes } from "../../../workshop/rule";
import { quantile } from "../../../tools/live/load";

test("a quantile is the smallest value that so many values do not exceed", () => {
  const values = [5, 1, 4, 2, 3];
  expect([0, 0.5, 0.99, 1].map((q) => quantile(values, q))).toEqual([1, 3, 5, 5]);
  expect(quantile([], 0.5)).toBeNaN();
});

test("the benchmark shows medians, and the median of the ratios beside the aim", () => {
  const rows = [2, 1.9].map((aim) =>
    compare("deploy", "peer", aim, [
      [3, 1],
      [2, 2],
      [4, 2],
    ]),
  );
  expect(rows).toEqual([
    ["deploy", "3.0 s", "peer: 2.0 s", "2.00", "at most 2"],
    ["deploy", "3.0 s", "peer: 2.0 s", "2.00", "at most 1.9, missed"],
  ]);
});

describe("Black Friday", () => {
  test("the same seed gives a class the same traffic, and another one gives other traffic", () => {
    const read = (seed: string) =>
      Array.from({ length: 180 }, (_, second) => planDay(seed)(second));
    expect(read("class")).toEqual(read("class"));
    expect(read("class")).not.toEqual(read("1"));
    for (const seed of ["1", "2", "class"]) {
      expect(Math.min(...read(seed))).toBe(20);
      expect(Math.max(...read(seed))).toBeGreaterThan(50);
    }
  });

  test("an attempt has its bill, its plot and its rule", () => {
    const answer = { took: 20 };
    const exchanges = Array.from({ length: 60 }, (_, second) => [
      ...["s1", "s2", "s1"].map((node) => ({ ...answer, at: 1000 * second, node })),
      { took: 700, at: 1000 * second, node: "s1" },
      { ...answer, at: 1000 * second, lost: "status 503" },
    ]).flat();
    const seconds = count(exchanges, 60);
    const page = toHtml({ day: "", rule: "a < b", balance: "leastconn", seconds }, 0);
    // 2 nodes for a minute, 60 lost and 60 late requests.
    expect(page).toContain(
      "<h2>Attempt 1: 11 €</h2><p>Of 300 requests, 60 were lost and 60 late, with 2.0 minutes of nodes and leastconn.</p>",
    );
    expect(page).toContain("a &#60; b");
    expect(page.match(/<svg [^]*?<\/svg>/g)).toHaveLength(1);
  });

  /** The bill of a lab whose new nodes answer after 6 s, without the slow node. */
  function simulate(choose: (moments: Moment[]) => number, seed: string): number {
    let nodes = 2;
    let next = 2;
    let readyAt = 0;
    let waiting = 0;
    let bill = 0;
    const moments: Moment[] = [];
    for (let second = 0; second < 180; second += 0.1) {
      if (second >= readyAt) nodes = next;
      waiting += planDay(seed)(second) / 10;
      const answered = Math.min(waiting, 2.5 * nodes);
      const lost = Math.max(0, waiting - answered - 50 * nodes);
      const late = waiting > 10 * nodes ? answered : 0;
      waiting -= answered + lost;
      bill += nodes / 300 + lost / 10 + late / 100;
      if (second < readyAt || second < moments.length) continue;
      moments.push({ at: 1000 * second, load: waiting + 2 * answered, nodes });
      next = choose(moments);
      if (next !== nodes) readyAt = second + 6;
    }
    return bill;
  }

  test("a rule that expects more load while the load grows beats the given one, and any fixed number of nodes", () => {
    const foresee = (moments: Moment[]) => {
      const last = moments.at(-1)!;
      const before = moments.findLast(({ at }) => at < last.at - 3000) ?? last;
      const growth = Math.max(0, last.load - before.load) / 4;
      const load = Math.max(...moments.slice(-10).map((moment) => moment.load)) + 8 * growth;
      return Math.min(10, Math.max(2, Math.ceil(load / 3.5)));
    };
    const costOf = (choose: (moments: Moment[]) => number) =>
      ["1", "2", "3", "class"].reduce((sum, seed) => sum + simulate(choose, seed), 0);
    const fixed = Array.from({ length: 10 }, (_, i) => costOf(() => i + 1));
    expect(costOf(foresee)).toBeLessThan(0.9 * Math.min(costOf(chooseNodes), ...fixed));
  });
});

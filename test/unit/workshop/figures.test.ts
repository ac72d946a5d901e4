import { formatBenchmarkRow } from "../../../workshop/bench";
import { countPerSecond, planDay, renderAttempt } from "../../../workshop/blackfriday";
import { chooseNodes } from "../../../workshop/rule";
import { quantile } from "../../../tools/live/load";

test("a quantile is the smallest value that this fraction of the values does not exceed", () => {
  const values = [5, 1, 4, 2, 3];
  expect([0, 0.5, 0.99, 1].map((q) => quantile(values, q))).toEqual([1, 3, 5, 5]);
  expect(quantile([], 0.5)).toBeNaN();
});

test("the benchmark shows the median durations, the median ratio and whether it meets the target", () => {
  const pairs: [number, number][] = [
    [3, 1],
    [2, 2],
    [4, 2],
  ];
  const rows = [2, 1.9, undefined].map((target) =>
    formatBenchmarkRow("deploy", "peer", pairs, { target }),
  );
  expect(rows).toEqual([
    ["deploy", "3.0 s", "peer: 2.0 s", "2.00", "at most 2"],
    ["deploy", "3.0 s", "peer: 2.0 s", "2.00", "at most 1.9, missed"],
    ["deploy", "3.0 s", "peer: 2.0 s", "2.00", ""],
  ]);
});

describe("Black Friday", () => {
  test("the same seed gives the same traffic, and a different seed gives different traffic", () => {
    const read = (seed: string) =>
      Array.from({ length: 180 }, (_, second) => planDay(seed)(second));
    expect(read("class")).toEqual(read("class"));
    expect(read("class")).not.toEqual(read("1"));
    for (const seed of ["1", "2", "class"]) {
      expect(Math.min(...read(seed))).toBe(20);
      expect(Math.max(...read(seed))).toBeGreaterThan(50);
    }
  });

  test("the page of an attempt shows its bill, its plot and its rule", () => {
    const fast = { took: 20 };
    const exchanges = Array.from({ length: 60 }, (_, second) => [
      ...["s1", "s2", "s1"].map((node) => ({ ...fast, at: 1000 * second, node })),
      { took: 700, at: 1000 * second, node: "s1" },
      { ...fast, at: 1000 * second, lost: "status 503" },
    ]).flat();
    const seconds = countPerSecond(exchanges, 60);
    const page = renderAttempt({ day: "", rule: "a < b", balance: "leastconn", seconds }, 0);
    // 2 nodes for a minute, 60 lost and 60 late requests.
    expect(page).toContain(
      "<h2>Attempt 1: 11 €</h2><p>Of 300 requests, 60 were lost and 60 late, with 2.0 node-minutes and leastconn.</p>",
    );
    expect(page).toContain("a &#60; b");
    expect(page.match(/<svg [^]*?<\/svg>/g)).toHaveLength(1);
  });

  test.each([
    { load: 0, nodes: 2, expected: 2 },
    { load: 14, nodes: 2, expected: 4 },
    { load: 500, nodes: 8, expected: 10 },
  ])(
    "the initial rule scales $nodes nodes to $expected at a load of $load",
    ({ load, nodes, expected }) => {
      expect(chooseNodes([{ at: 0, load, nodes }])).toBe(expected);
    },
  );
});

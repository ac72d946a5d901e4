import {
  decideNodeCount,
  recommendNodeCount,
  type LoadSample,
  type ScalingRule,
} from "../../../../tools/autoscale/decide";
import { parseScalingRule } from "../../../../tools/autoscale/options";
import { fc } from "../../../support/data/random";

const rule: ScalingRule = { min: 2, max: 10, target: 0.7, capacity: 10, windowMs: 60_000 };

const rules = fc
  .record({
    min: fc.integer({ min: 1, max: 50 }),
    extra: fc.integer({ min: 0, max: 50 }),
    target: fc.double({ min: 0.05, max: 1, noNaN: true }),
    capacity: fc.integer({ min: 1, max: 1000 }),
  })
  .map(({ min, extra, target, capacity }): ScalingRule => {
    return { min, max: min + extra, target, capacity, windowMs: 60_000 };
  });
const loads = fc.double({ min: 0, max: 1e5, noNaN: true });

/** Decides once per second. Returns the number of nodes after each load. */
function run(rule: ScalingRule, loads: number[], start: number): number[] {
  const samples: LoadSample[] = [];
  let nodes = start;
  return loads.map((load, i) => {
    samples.push({ at: i * 1000, load, nodes });
    nodes = decideNodeCount(samples, rule);
    return nodes;
  });
}

test.each([
  // load, current, recommended
  [0, 5, 2],
  [14, 2, 2],
  // Within the tolerance of 10 %.
  [15, 2, 2],
  [15.5, 2, 3],
  [35, 2, 5],
  [1000, 2, 10],
])("a load of %d on %d nodes needs %d nodes", (load, nodes, needed) =>
  expect(recommendNodeCount({ load, nodes }, rule)).toBe(needed),
);

test("the site at most doubles at once, and shrinks to the highest recommendation of the last minute", () => {
  expect(decideNodeCount([{ at: 0, load: 63, nodes: 2 }], rule)).toBe(4);
  expect(decideNodeCount([{ at: 0, load: 63, nodes: 8 }], rule)).toBe(9);
  const falling = [
    { at: 0, load: 63, nodes: 9 },
    { at: 30_000, load: 35, nodes: 9 },
    { at: 90_000, load: 21, nodes: 9 },
  ];
  expect(decideNodeCount(falling, rule)).toBe(5);
  expect(decideNodeCount(falling.slice(2), rule)).toBe(9);
});

test("the gap in the samples during an update does not count as a quiet period", () => {
  const samples = [
    { at: 0, load: 21, nodes: 2 },
    { at: 70_000, load: 7, nodes: 3 },
  ];
  expect(decideNodeCount(samples, rule)).toBe(3);
});

test("no node is removed while the load rises", async () => {
  const sales = fc.record({
    quietSeconds: fc.integer({ min: 1, max: 60 }),
    growth: fc.double({ min: 0.01, max: 5, noNaN: true }),
    start: fc.integer({ min: 3, max: 10 }),
  });
  await fc.assert(
    fc.property(sales, ({ quietSeconds, growth, start }) => {
      const loads = Array.from({ length: 120 }, (_, second) =>
        Math.max(0, growth * (second + 1 - quietSeconds)),
      );
      const counts = [start, ...run(rule, loads, start)];
      expect(counts).toEqual(counts.toSorted((a, b) => a - b));
    }),
  );
});

test("with a load that only fluctuates, nodes are removed soon after the window", () => {
  const fluctuating = Array.from({ length: 80 }, (_, second) => 3 + ((5 * second) % 7));
  expect(run(rule, fluctuating, 9).at(-1)).toBe(2);
});

test("with any load, the number of nodes stays between min and max", async () => {
  await fc.assert(
    fc.property(rules, fc.array(loads, { minLength: 1, maxLength: 100 }), (rule, loads) => {
      for (const nodes of run(rule, loads, rule.min)) {
        expect(nodes).toBeGreaterThanOrEqual(rule.min);
        expect(nodes).toBeLessThanOrEqual(rule.max);
      }
    }),
  );
});

test("with a constant load, the number of nodes does not oscillate", async () => {
  await fc.assert(
    fc.property(rules, loads, fc.integer({ min: 0, max: 50 }), (rule, load, extra) => {
      const start = Math.min(rule.max, rule.min + extra);
      const counts = run(rule, Array<number>(300).fill(load), start);
      const settled = counts.slice(-100);
      expect(new Set(settled).size).toBe(1);
      // The number of nodes only increases or only decreases.
      const previous = [start, ...counts];
      const steps = counts.map((count, i) => Math.sign(count - previous[i]));
      expect(steps.includes(1) && steps.includes(-1)).toBe(false);
    }),
  );
});

test("more load never means fewer nodes", async () => {
  await fc.assert(
    fc.property(rules, loads, loads, fc.integer({ min: 0, max: 50 }), (rule, a, b, extra) => {
      const nodes = Math.min(rule.max, rule.min + extra);
      const less = Math.min(a, b);
      const greater = Math.max(a, b);
      expect(recommendNodeCount({ load: greater, nodes }, rule)).toBeGreaterThanOrEqual(
        recommendNodeCount({ load: less, nodes }, rule),
      );
    }),
  );
});

describe("options", () => {
  const config = { nodeCapacity: 5, subnet: "172.22.0.0/24" };
  const read = (values: Parameters<typeof parseScalingRule>[0], changed = {}) => {
    return () => parseScalingRule({ min: "2", max: "10", ...values }, { ...config, ...changed });
  };

  test("the defaults", () =>
    expect(read({})()).toEqual({ min: 2, max: 10, target: 0.7, capacity: 5, windowMs: 60_000 }));

  test.each([
    [{ min: "11" }, "--min: got 11, expected a whole number from 1 to 10"],
    [{ min: "0" }, "--min: got 0, expected a whole number from 1 to 10"],
    [{ max: undefined }, "--max: got nothing, expected a whole number from 1 to 212"],
    [{ max: "213" }, "--max: got 213, expected a whole number from 1 to 212"],
    [{ max: "2.5" }, "--max: got 2.5, expected a whole number from 1 to 212"],
    [{ target: "0" }, "--target: got 0, expected a number above 0 and at most 1"],
    [{ target: "1.1" }, "--target: got 1.1, expected a number above 0 and at most 1"],
    [{ target: "much" }, "--target: got much, expected a number above 0 and at most 1"],
    [{ window: "0" }, "--window: got 0, expected a whole number from 1 to 86400"],
  ])("%j is refused", (values, message) => expect(read(values)).toThrow(message));

  test("without nodeCapacity, the error message shows the command that sets it", () =>
    expect(read({}, { nodeCapacity: 0 })).toThrow(
      /nodeCapacity: got 0, .*npx pulumi config set nodeCapacity 50/,
    ));
});

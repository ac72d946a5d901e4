/** How often the canary check fails, with simulated visitors. docs/rollouts.md has the rates of a `LONG` run. */
import { judgeCanary, NO_REQUESTS } from "../../../../images/ha/src/judgeCanary";
import {
  BAD,
  GOOD,
  simulate,
  type Load,
  type Scenario,
} from "../../../support/mocks/canarySimulation";
import { LONG } from "../../../support/jest/long";

/** A high load takes longer to simulate, and gets fewer updates. */
const simulateMany = (scenario: Scenario, load: Load) =>
  simulate(scenario, load, (LONG ? 1000 : 50) / Math.max(1, load.perSecond / 10));

const WITH_CONTROL: Load[] = [
  { perSecond: 10, fraction: 0.5 },
  { perSecond: 50, fraction: 0.25 },
];
const ALONE: Load = { perSecond: 10, fraction: 1 };
const LOADS = [{ perSecond: 1, fraction: 0.5 }, ...WITH_CONTROL, ALONE];

test.each(Object.keys(GOOD))("%s: less than 1 %% of the releases fail", (name) => {
  const rates = LOADS.map((load) => simulateMany(GOOD[name], load).failed);
  // A short run has too few updates to measure 1 % for each load.
  const rate = LONG ? Math.max(...rates) : rates.reduce((sum, value) => sum + value) / rates.length;
  expect(rate).toBeLessThan(0.01);
});

test.each(Object.keys(BAD))("%s: more than 90 %% of the releases fail", (name) => {
  for (const load of WITH_CONTROL)
    expect(simulateMany(BAD[name], load).failed).toBeGreaterThan(0.9);
});

test.each(Object.keys(BAD))(
  "without a control group, %s: only 4xx fails, the rest is a warning",
  (name) => {
    const { failed, warned } = simulateMany(BAD[name], ALONE);
    if (name.includes("404")) expect(failed).toBeGreaterThan(0.9);
    else expect({ failed, isWarned: warned > 0.9 }).toEqual({ failed: 0, isWarned: true });
  },
);

test("a version without errors passes after a quarter of the time", () => {
  for (const load of LOADS) expect(simulateMany({}, load).seconds).toBeLessThan(5.5);
});

test("on a busy site, the check ends earlier, but not before it has seen each regular page", () => {
  const busy = { perSecond: 200, fraction: 0.5 };
  expect(simulate({}, busy, 3).seconds).toBeLessThan(3);
  // One client requests a page every second. If it stays on the current version, the new one never serves that page.
  const client = () => ({ page: "/rare", result: 200 });
  expect(simulate({ client }, busy, 6).seconds).toBeGreaterThan(3);
});

test("a page that is always slow leads to no warning, also without a control group", () => {
  expect(simulateMany(GOOD["the checkout always takes 8 s"], ALONE).warned).toBe(0);
});

test("the retried requests of an old node that has died do not excuse a page that returns 500", () => {
  const retried = { ...NO_REQUESTS, ok: 10, broken: 10 };
  const canary = { ...NO_REQUESTS, serverErrors: 12 };
  const page = { name: "GET /checkout", canary, current: retried, before: retried };
  expect(judgeCanary([page], new Map(), 2)).toBe("fail");
  const alsoBroken = { ...page, canary: { ...NO_REQUESTS, ok: 6, broken: 6 } };
  expect(judgeCanary([alsoBroken], new Map(), 2)).toBe("pass");
});

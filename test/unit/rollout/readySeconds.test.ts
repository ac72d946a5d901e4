import { readRolloutHints } from "../../../hosting/compose/rolloutHints";
import { DEFAULTS, type LabConfig } from "../../../lib/settings/labConfig";
import { readySeconds } from "../../../rollout/readySeconds";

const config: LabConfig = { ...DEFAULTS, stack: "dev" };
const appWith = (healthcheck?: object) => ({
  rollout: readRolloutHints({ name: "shop-nodes", service: { healthcheck } }),
});

test.each<[string, object | undefined, number]>([
  ["none", undefined, 60],
  ["a long start", { start_period: "3m0s", interval: "10s", retries: 3 }, 210],
  ["a long start and Docker's usual checks", { start_period: "1h0m1.5s" }, 3692],
  ["many checks instead of a start period", { interval: "5s", retries: 30 }, 150],
  ["a short time", { start_period: "500ms", interval: "1s", retries: 2 }, 60],
  ["a disabled check", { disable: true, start_period: "1h0m0s" }, 60],
  ["no check", { test: ["NONE"], start_period: "1h0m0s" }, 60],
])("an update waits as long as the health check of the compose file: %s", (_, check, seconds) => {
  expect(readySeconds(config, appWith(check))).toBe(seconds);
});

test("an explicit readyTimeout wins, even if it equals the default", () => {
  const app = appWith({ start_period: "3m0s" });
  expect(readySeconds({ ...config, readyTimeout: 10 }, app)).toBe(10);
  expect(readySeconds({ ...config, set: new Set(["readyTimeout"]) }, app)).toBe(60);
});

test("an application without a compose file has the default", () => {
  expect(readySeconds(config, {})).toBe(60);
});

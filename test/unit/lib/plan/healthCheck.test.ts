import { readRolloutHints } from "../../../../hosting/compose/rolloutHints";
import type { ComposeNodeModel } from "../../../../hosting/compose/nodeModel";
import { DEFAULT_APP_HEALTH } from "../../../../lib/plan/app";
import { planHealthCheck } from "../../../../lib/plan/healthCheck";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { LAB } from "../../../support/data/labConfig";

const APP = { app: "shop" };
const PATH = { ...APP, healthPath: "/health" };
const FAST = { interval: "2s", timeout: "500ms" };

test.each<[string, Partial<LabConfig>, healthcheck: object | undefined, ms: number[]]>([
  ["the lab", {}, undefined, [500, 1000]],
  ["the home page", APP, undefined, [30_000, 15_000]],
  ["a healthPath", PATH, undefined, [10_000, 5000]],
  ["a healthPath with the compose file's timing", PATH, FAST, [2000, 500]],
  ["a healthPath with only an interval", PATH, { interval: "1m" }, [60_000, 5000]],
  ["a disabled healthcheck", PATH, { ...FAST, disable: true }, [10_000, 5000]],
  ["the home page with a fast healthcheck", APP, FAST, [30_000, 15_000]],
  ["the home page with a slow one", APP, { interval: "5m", timeout: "40s" }, [300_000, 40_000]],
  ["the settings", { ...PATH, healthInterval: 3, healthTimeout: 20 }, FAST, [3000, 20_000]],
])("the interval and the timeout for %s", (_, change, healthcheck, expected) => {
  const config = { ...LAB, ...change };
  const rollout = readRolloutHints({ service: { healthcheck } } as unknown as ComposeNodeModel);
  const app = { hasAgent: config.app === "", health: DEFAULT_APP_HEALTH, rollout };
  const { intervalMs, timeoutMs } = planHealthCheck(config, app);
  expect([intervalMs, timeoutMs]).toEqual(expected);
});

import { readRolloutHints } from "../../../../hosting/compose/rolloutHints";
import type { ComposeNodeModel } from "../../../../hosting/compose/nodeModel";
import { chooseHealth, DEFAULT_APP_HEALTH, EXAMPLE_APP_HEALTH } from "../../../../lib/plan/app";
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

const PUBLIC = { ...LAB, ...APP, domain: "a.test,b.test" };
const OLD_CHECK = { healthHost: "localhost", set: new Set(["healthProtocol"]) };
const ofApi = (routes: Record<string, string>) => ({ appService: "api", routes });

function planOrigin(config: LabConfig, health = chooseHealth(config, DEFAULT_APP_HEALTH)) {
  const { host, protocol } = planHealthCheck(config, { hasAgent: false, health });
  return `${protocol}://${host}`;
}

test.each<[string, origin: string, Partial<LabConfig>]>([
  ["a site without domain", "http://localhost", { domain: "" }],
  ["a site with domain", "https://a.test", {}],
  ["another httpsPort", "https://a.test:8443", { httpsPort: 8443 }],
  ["a healthPath", "http://localhost", PATH],
  ["a healthHost", "https://c.test", { healthHost: "c.test", httpsPort: 8443 }],
  ["both settings", "http://localhost", OLD_CHECK],
  ["a first name with a route", "https://b.test", { routes: { api: "a.test" } }],
  ["a first name with a routed path", "https://a.test", { routes: { api: "a.test/api" } }],
  ["a web service without a name", "https://localhost", { routes: { api: "a.test,b.test" } }],
  ["a service below a path", "https://a.test", ofApi({ api: "/api" })],
  ["a service with a name", "https://api.test", ofApi({ api: "api.test/v1" })],
  ["a path that a name hides", "https://b.test", ofApi({ api: "/api", admin: "a.test" })],
])("the check for %s requests %s", (_, origin, change) => {
  expect(planOrigin({ ...PUBLIC, ...change })).toBe(origin);
});

test("the example application keeps its check", () => {
  expect(planOrigin({ ...PUBLIC, app: "" }, EXAMPLE_APP_HEALTH)).toBe("http://localhost");
});

test("a version stores no derived value, so its rollback follows the current settings", () => {
  const stored = chooseHealth(PUBLIC, DEFAULT_APP_HEALTH);
  expect(stored).toEqual(DEFAULT_APP_HEALTH);
  expect(planOrigin({ ...PUBLIC, ...PATH, domain: "c.test" }, stored)).toBe("https://c.test");
  expect(planOrigin({ ...PUBLIC, ...OLD_CHECK }, stored)).toBe("http://localhost");
});

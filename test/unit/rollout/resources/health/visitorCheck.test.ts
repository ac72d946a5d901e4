import { DEFAULT_APP_HEALTH } from "../../../../../lib/plan/app";
import type { HealthCheck } from "../../../../../lib/settings/version";
import {
  explainVisitorCheck,
  selectIfNew,
} from "../../../../../rollout/resources/health/visitorCheck";

const CHECK: HealthCheck = { ...DEFAULT_APP_HEALTH, host: "shop.test", protocol: "https" };

test.each<[string, HealthCheck | undefined, boolean]>([
  ["no check", undefined, true],
  ["another host", { ...CHECK, host: "localhost" }, true],
  ["another protocol", { ...CHECK, protocol: "http" }, true],
  ["another path", { ...CHECK, path: "/ready" }, true],
  ["the same check", CHECK, false],
  ["the same request with another timeout", { ...CHECK, timeoutMs: 1 }, false],
])(
  "after a site has passed %s, healthHost is advised only for a new request",
  (_, passed, isAdvised) => {
    const check = selectIfNew(CHECK, passed);
    const lines = check ? explainVisitorCheck("s1", check, `GET ${CHECK.path} returned 500`) : [];
    expect(lines.join().includes("config set healthHost localhost")).toBe(isAdvised);
  },
);

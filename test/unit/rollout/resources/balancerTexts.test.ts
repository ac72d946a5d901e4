/** The provider reads some results from the balancer's sentences. These tests pass it what the balancer's code writes. */
import { reportPass } from "../../../../images/ha/src/canaryReport";
import { NO_REQUESTS } from "../../../../images/ha/src/judgeCanary";
import { waitUntilHealthy } from "../../../../images/ha/src/readiness";
import { sendCheck } from "../../../../images/ha/src/sendCheck";
import { callConfigurator } from "../../../../lib/haproxy/client";
import { DEFAULT_APP_HEALTH } from "../../../../lib/plan/app";
import type { Context } from "../../../../lib/provider/resourceType";
import type { StepProperties } from "../../../../rollout/inputs";
import { connectTraffic } from "../../../../rollout/resources/traffic";
import { toNode } from "../../../support/mocks/fakeSite";

jest.mock("../../../../images/ha/src/sendCheck");
jest.mock("../../../../images/ha/src/checkHealth", () => ({
  ...jest.requireActual<object>("../../../../images/ha/src/checkHealth"),
  speaksOnlyHttp2: () => Promise.resolve(false),
}));
jest.mock("../../../../lib/haproxy/client");
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getContainer: () => ({ inspect: () => Promise.resolve({ State: { Running: true } }) }),
    listContainers: () => Promise.resolve([]),
  }),
}));

const { signal } = new AbortController();
const nodes = [toNode("s1")];
const health = { ...DEFAULT_APP_HEALTH, host: "shop.test", protocol: "https" } as const;
const traffic = connectTraffic(
  { balancer: "ha", __drainTimeout: 5, __health: health } as unknown as StepProperties,
  { log: jest.fn(), signal, timeoutSeconds: 65 } as unknown as Context,
);

test.each([
  [{ check: "L7STS", checkStatus: "500" }, ["healthHost"]],
  [{ check: "L7STS", checkStatus: "503" }, ["readyTimeout", "healthHost"]],
  [{ check: "L4CON" }, ["readyTimeout"]],
])("after the check %j, the error recommends %j", async (result, settings) => {
  jest.mocked(sendCheck).mockResolvedValue(result);
  jest.mocked(callConfigurator).mockImplementation((_balancer, _request, options) =>
    waitUntilHealthy(nodes, () => health, {
      deadline: 0,
      onProgress: options!.onProgress!,
      signal,
    }).then(
      () => ({ done: true }),
      ({ message }: Error) => ({ refused: message }),
    ),
  );
  const admitted = traffic.admit(nodes, { previousHealth: DEFAULT_APP_HEALTH });
  const error = String(await admitted.catch(String));
  expect(error.match(/(?<=config set )(readyTimeout|healthHost)/g)).toEqual(settings);
});

test.each([
  [0, false],
  [20, true],
])(
  "a canary check that passes with %i errors counts as having errors: %s",
  async (serverErrors, hasErrors) => {
    const canary = { ...NO_REQUESTS, ok: 20, serverErrors };
    const before = { ...NO_REQUESTS, ok: 200 };
    const report = reportPass([{ name: "GET /", before, canary, current: NO_REQUESTS }]);
    jest.mocked(callConfigurator).mockResolvedValue({ done: true, ...report });
    expect(await traffic.compare(nodes, {}, [])).toMatchObject({ hasErrors });
  },
);

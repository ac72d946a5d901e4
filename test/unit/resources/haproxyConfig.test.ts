import { DiffResponse } from "@pulumi/pulumi/proto/provider_pb";
import {
  toRefreshedState,
  defineHaproxyConfig,
  type HaproxyConfigInputs,
} from "../../../resources/haproxyConfig";
import { planTopology } from "../../../lib/plan/planTopology";
import { toDiffResponse } from "../../../lib/provider/protocol";
import { UNKNOWN, type Context } from "../../../lib/provider/resourceType";
import type { StepProperties } from "../../../rollout/inputs";
import type { RolloutTools, StageState } from "../../../rollout/resources/stage";
import { WaitingStages } from "../../../rollout/resources/waitingStages";
import { toNode } from "../../support/mocks/fakeSite";
import { LAB } from "../../support/data/labConfig";

jest.mock("../../../lib/haproxy/client", () => ({
  callConfigurator: () => Promise.resolve({ done: true }),
}));
jest.mock("../../../resources/checkSite", () => ({ checkSite: () => Promise.resolve(false) }));
jest.mock("../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getContainer: () => ({ inspect: () => Promise.resolve({ State: { Running: true } }) }),
    listContainers: () => Promise.resolve([]),
  }),
}));

const { DIFF_SOME } = DiffResponse.DiffChanges;
const stages = new WaitingStages();
const haproxyConfig = defineHaproxyConfig(stages);

const state: HaproxyConfigInputs = {
  container: "c1",
  __balancer: "ha",
  text: "global\n",
  backends: { s1: "n1", s2: "n2" },
  __declaration: {
    template: "global\n",
    settings: planTopology(LAB).balancer.proxy,
    nodes: [],
    drainTimeout: 60,
    handMade: { range: "10.20.30.224/27", port: 3000 },
  },
  __steps: ["a", "b"],
};
const settings = { ...state.__declaration.settings, serverTimeoutMs: 31 };

test.each([
  ["nothing", {}, false, []],
  ["the text", { text: "defaults\n" }, true, ["text"]],
  ["the container", { container: "c2" }, true, ["container"]],
  ["a new container", { container: UNKNOWN }, true, ["container"]],
  ["a node's container", { backends: { s1: "n1", s2: UNKNOWN } }, true, ["backends.s2"]],
  ["the password hash", { statsPasswordHash: "hash" }, true, ["statsPasswordHash"]],
  ["only the number of nodes", { backends: { s1: "n1" } }, false, []],
  ["a rolling step", { __steps: ["a", "c"] }, true, []],
  [
    "a setting that does not appear in haproxy.cfg",
    { __declaration: { ...state.__declaration, settings } },
    true,
    [],
  ],
])(
  "the diff shows a change of %s, if Pulumi may show it",
  async (_what, change, changes, shown) => {
    const response = toDiffResponse(await haproxyConfig.diff!(state, { ...state, ...change }));
    expect(response.getChanges() === DIFF_SOME).toBe(changes);
    expect([...response.getDetaileddiffMap().keys()]).toEqual(shown);
  },
);

const expected = "global\n# s9\n";
const runtime = ["frontend localnodes: got STOP, expected OPEN"];
test.each([
  ["that is as declared", { declared: state.text, expected, live: expected, runtime: [] }, state],
  [
    "with a manual change of haproxy.cfg",
    { declared: state.text, expected, live: "edited\n", runtime: [] },
    { ...state, text: "edited\n" },
  ],
  ["without haproxy.cfg", { declared: state.text, expected, runtime: [] }, { ...state, text: "" }],
  [
    "that was changed by the admin CLI",
    { declared: state.text, expected, live: expected, runtime },
    { ...state, runtime },
  ],
  ["without its declaration", { live: state.text, runtime }, { ...state, runtime }],
  ["of an older version", { declared: state.text, expected, live: expected }, state],
])("the state after a refresh of a balancer %s", (_what, status, recorded) => {
  expect(toRefreshedState({ ...state, runtime: ["of the last refresh"] }, status)).toEqual(
    recorded,
  );
  const changes = haproxyConfig.diff!(recorded, state);
  expect(Object.keys(changes).length > 0).toBe(recorded !== state);
});

test.each([
  ["a new password hash", { statsPasswordHash: UNKNOWN }, "update"],
  ["a removed password hash", { statsPasswordHash: undefined }, "delete"],
])("the diff shows %s", (_what, change, statsPasswordHash) => {
  const before = { ...state, statsPasswordHash: "hash" };
  const news = { ...before, ...change };
  expect(haproxyConfig.diff!(before, news)).toEqual({ statsPasswordHash });
  expect(toRefreshedState(before, { declared: state.text, expected, live: expected })).toEqual(
    before,
  );
});

describe("in a migration", () => {
  const originals = {
    probe: jest.fn(),
    visit: jest.fn(),
    stop: jest.fn(),
    confirm: jest.fn(),
    restore: jest.fn(),
    listRunning: () => Promise.resolve([]),
  };
  const traffic = { view: () => Promise.resolve({ declared: [], serving: [] }) };
  const tools = {
    originals,
    traffic,
    logInfo: jest.fn(),
    showHeadline: jest.fn(),
    reportPhase: jest.fn(),
    reportFailure: jest.fn(),
  } as unknown as RolloutTools;
  const log = jest.fn();
  const { signal } = new AbortController();
  const onExit = () => () => undefined;
  const context = {
    log,
    name: "haproxy.cfg",
    onExit,
    signal,
    timeoutSeconds: 120,
    urn: "",
  } as unknown as Context;

  beforeEach(async () => {
    jest.clearAllMocks();
    const migration = {
      stage: "migration",
      successors: [toNode("s1"), toNode("s2")],
      ids: state.backends,
      originals: ["shop-web-1"],
    } as StageState;
    await stages.run({ balancer: "ha" } as StepProperties, migration, () => tools, context);
  });

  test("the verdict follows the confirmation", async () => {
    originals.confirm.mockImplementation(() => void log("confirmed"));
    await haproxyConfig.apply!(state, context);
    expect(log.mock.calls).toEqual([["confirmed"], ["info", "Done. All nodes are healthy."]]);
  });

  test("a revert has no verdict", async () => {
    originals.confirm.mockRejectedValue(new Error("the proxy returns 502"));
    await expect(haproxyConfig.apply!(state, context)).rejects.toThrow("the proxy returns 502");
    expect(originals.restore).toHaveBeenCalledWith(["shop-web-1"]);
    expect(log).not.toHaveBeenCalled();
  });
});

/** What an update reports about itself. */
import { NodeFailure, type ControlRequest } from "../../../../lib/haproxy/protocol/control";
import type { UpdateReport } from "../../../../lib/haproxy/protocol/update";
import type { Context } from "../../../../lib/provider/resourceType";
import { progressOf, UpdateProgress } from "../../../../rollout/resources/progress";
import { runStage } from "../../../../rollout/resources/run";
import type { StageState } from "../../../../rollout/resources/stage";
import { FakeSite, toNode } from "../../../support/mocks/fakeSite";

const mockReports = new Map<string, UpdateReport>();
jest.mock("../../../../lib/haproxy/client", () => ({
  async callConfigurator(balancer: string, request: ControlRequest & { do: "update" }) {
    if (balancer === "gone") throw new Error("no such container");
    mockReports.set(balancer, request.report);
    return { done: true };
  },
}));

/** Begins the update of a program with these sites. */
function begin(...sites: string[]) {
  const onExit: (() => Promise<unknown>)[] = [];
  const onFailure: ((urn: string) => Promise<unknown>)[] = [];
  const context = {
    signal: new AbortController().signal,
    onExit: onExit.push.bind(onExit),
    onFailure: onFailure.push.bind(onFailure),
  } as unknown as Context;
  for (const site of sites)
    UpdateProgress.begin({ balancer: site, site }, async () => site, context);
  return {
    fail: (name: string) =>
      Promise.all(onFailure.map((handle) => handle(`urn:pulumi:dev::a::lab:index:X::${name}`))),
    exit: () => Promise.all(onExit.map((handle) => handle())),
  };
}

test("a failure belongs to its own site, and a site that Pulumi has not completed has failed too", async () => {
  const { exit, fail } = begin("shop", "shop-api", "blog");
  progressOf("shop")!.isComplete = progressOf("shop-api")!.isComplete = true;
  await fail("shop-api-outcome");
  await exit();
  const results = [...mockReports].map(([site, { failure }]) => `${site} ${failure?.kind}`);
  expect(results.sort()).toEqual(["blog failed", "shop undefined", "shop-api failed"]);
});

test("a balancer that gets no report fails nothing", async () => {
  const { exit } = begin("gone");
  await expect(progressOf("gone")!.enter("removing")).resolves.toBeUndefined();
  await expect(exit()).resolves.toEqual([undefined]);
});

test.each([
  [
    new NodeFailure("spare1 keeps crashing\n  password=hunter2"),
    "rejected",
    "spare1 keeps crashing",
  ],
  [new Error("Compose: invalid value hunter2"), "failed", undefined],
])("the report of %s quotes no other program", async (error, kind, reason) => {
  const site = new FakeSite(["spare1"]);
  const reportFailure = jest.fn();
  const connect: typeof site.connect = (signal) => {
    const tools = site.connect(signal);
    const traffic = { ...tools.traffic, compare: () => Promise.reject(error) };
    return { ...tools, reportFailure, traffic };
  };
  const before = { declared: [], serving: [] };
  const state = {
    stage: "start-first",
    successors: [toNode("spare1")],
    leaving: [],
    sparesBefore: [],
    before,
  };
  await expect(
    runStage(state as unknown as StageState, connect, new AbortController().signal),
  ).rejects.toThrow("hunter2");
  expect(reportFailure.mock.calls).toEqual([[kind, reason]]);
});

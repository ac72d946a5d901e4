/** What the steps of an update on a Swarm wait for, and how long. */
import type { Context } from "../../../../lib/provider/resourceType";
import { swarmServing } from "../../../../swarm/resources/serving";
import type { SwarmSnapshot } from "../../../../swarm/resources/waiting";
import type { WatchTargets } from "../../../../rollout/resources/health/watch";
import type { ServerStatus } from "../../../../lib/haproxy/serverStatus";

const mockPoll = jest.fn();
jest.mock("../../../../lib/engine/poll", () => ({
  async poll(look: () => Promise<unknown>, _isDone: unknown, options: { withinMs: number }) {
    mockPoll(options.withinMs);
    await look();
    return look();
  },
}));
const mockList = jest.fn();
let mockWaiting: string[];
jest.mock("../../../../swarm/resources/waiting", () => ({
  isUp: () => true,
  listWaiting({ nodes }: SwarmSnapshot, isLast: boolean) {
    mockList(Object.keys(nodes), isLast);
    return mockWaiting;
  },
}));
let mockBalancers: object[];
jest.mock("../../../../swarm/tasks", () => ({
  readServices: () => Promise.resolve(mockBalancers),
  findLocalTaskContainer: () => Promise.resolve("balancer"),
}));
let mockServers: Partial<ServerStatus>[] = [];
jest.mock("../../../../lib/haproxy/client", () => ({
  callConfigurator: () => Promise.resolve({ done: true, cluster: { servers: mockServers } }),
}));

const mockRollBack = jest.fn<Promise<boolean>, [run: string]>();
jest.mock("../../../../swarm/resources/service", () => ({
  rollBackService: (run: string) => mockRollBack(run),
}));

let awaited: WatchTargets;
jest.mock("../../../../rollout/resources/health/watch", () => ({
  StartupWatcher: class {
    constructor(given: WatchTargets) {
      awaited = given;
    }
    explain = () => undefined;
    explainTimeout = () => [];
    follow = () => new Promise(() => undefined);
  },
}));

const { signal } = new AbortController();
const context = { timeoutSeconds: 10, log: jest.fn(), signal } as unknown as Context;
const group = { balancer: "x-ha", runs: { s1: "1 a", s2: "2 a" } };
const lastStep = { ...group, text: "global", balancerRun: "3 a" };
beforeEach(() => {
  jest.clearAllMocks();
  mockWaiting = [];
  mockBalancers = [
    { tasks: [{ isCurrent: true, isWanted: true }, { isCurrent: true, isWanted: true }, {}] },
  ];
});

test.each<[string, Record<string, string>, string[] | undefined]>([
  ["nothing if only a node is new", { ...group.runs, s3: "3 a" }, undefined],
  ["the replaced nodes", { s1: "1 b", s2: "2 a", s3: "3 a" }, ["s1"]],
])("a step between two groups waits for %s", async (_what, runs, awaited) => {
  const changes = swarmServing.diff!(group, { ...group, runs });
  expect(Object.keys(changes)).toEqual(awaited ? ["runs.s1"] : []);
  await swarmServing.apply!({ ...group, runs }, context, group);
  expect(mockList.mock.calls).toEqual(awaited ? [1, 2].map(() => [awaited, false]) : []);
});

test.each<[string, string | undefined, number]>([
  ["a new site", undefined, 10],
  ["the same balancers", "3 a", 10],
  ["new balancers, which Swarm replaces one after the other", "3 old", 130],
])("the last step waits for all nodes: %s", async (_what, balancerRun, seconds) => {
  const last = balancerRun && { ...lastStep, balancerRun };
  await swarmServing.apply!(lastStep, context, last || undefined);
  expect(mockList).toHaveBeenCalledWith(["s1", "s2"], true);
  expect(mockPoll).toHaveBeenCalledWith(seconds * 1000);
});

test("without balancers, there is nothing to wait for", async () => {
  mockBalancers = [];
  await swarmServing.apply!(lastStep, context, lastStep);
  expect(mockPoll).not.toHaveBeenCalled();
});

test("the wait looks for the reason in the nodes on this engine that fail their health check", async () => {
  mockServers = [
    { name: "s1", port: 80, status: "UP", check: "L7OK" },
    { name: "s2", port: 80, status: "DOWN", check: "L4CON" },
  ];
  mockBalancers = [{ tasks: [] }, { id: "2", tasks: [{ isHere: true, container: "c2" }] }];
  await swarmServing.apply!(lastStep, context, lastStep);
  expect(awaited).toMatchObject({ names: { c2: "s2" }, ports: { s2: 80 }, waitingFor: ["s2"] });
});

test.each([
  { name: "a rollback that has ended fails at once", rollback: "ended", error: /^rolled back$/ },
  { name: "a running rollback is awaited", rollback: "running", error: /^not serving after/ },
  {
    name: "after a rollback, the restored balancer is awaited",
    rollback: "ended",
    waiting: ["rolled back", "the balancer is starting"],
    error: /^not serving after/,
  },
  {
    name: "a step between two groups still waits for its node after an earlier rollback",
    rollback: "ended",
    step: group,
    waiting: ["s1 is starting"],
    error: /^not serving after/,
  },
])("$name", async ({ rollback, waiting = ["rolled back"], step = lastStep, error }) => {
  mockBalancers = [{ name: "x-ha", rollback, tasks: [] }];
  mockWaiting = waiting;
  const last = { ...step, runs: { s1: "1 old" } };
  await expect(swarmServing.apply!(step, context, last)).rejects.toThrow(error);
});

describe("a group that does not serve", () => {
  const __undo: Record<string, string>[] = [{ s2: "2 old" }, { s1: "1 old" }];
  const step = { ...group, runs: { s2: "2 new" }, __undo };
  const apply = () => swarmServing.apply!(step, context, { ...step, runs: { s2: "2 old" } });
  beforeEach(() => {
    mockWaiting = ["s2 is starting"];
  });

  test("returns to the previous version, and so do the earlier groups", async () => {
    mockRollBack.mockImplementation(async () => {
      mockWaiting = [];
      return true;
    });
    await expect(apply()).rejects.toThrow(/serves again on s2\.\n.* serves again on s1\.$/);
    expect(mockRollBack.mock.calls).toEqual([["2 old"], ["1 old"]]);
  });

  test("leaves the earlier groups serving if it has no previous version", async () => {
    mockRollBack.mockResolvedValue(false);
    await expect(apply()).rejects.toThrow("not serving");
    expect(mockRollBack.mock.calls).toEqual([["2 old"]]);
  });
});

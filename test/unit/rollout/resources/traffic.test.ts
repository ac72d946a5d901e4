/** What the phases of a rollout send to the balancer, and how they handle its replies. */
import type { ControlRequest, RollRequest } from "../../../../lib/haproxy/protocol/control";
import type { Context } from "../../../../lib/provider/resourceType";
import type { StepProperties } from "../../../../rollout/inputs";
import { CanaryFailure } from "../../../../rollout/resources/stage";
import { connectTraffic } from "../../../../rollout/resources/traffic";
import { toNode } from "../../../support/mocks/fakeSite";
import { useFakeClock } from "../../../support/mocks/fakeClock";

useFakeClock();

const mockAsk = jest.fn<Promise<object>, [balancer: string, request: ControlRequest]>();
jest.mock("../../../../lib/haproxy/client", () => ({
  callConfigurator: (...args: Parameters<typeof mockAsk>) => mockAsk(...args),
}));
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getContainer: () => ({ inspect: () => Promise.resolve({ State: { Running: true } }) }),
    listContainers: () => Promise.resolve([]),
  }),
}));

const log = jest.fn();
const { signal } = new AbortController();
const step = {
  balancer: "ha",
  __arrived: [],
  __drainTimeout: 5,
  __stopAfter: 2,
  __compareSeconds: 7,
};
const traffic = connectTraffic(
  step as unknown as StepProperties,
  { log, signal, timeoutSeconds: 65 } as unknown as Context,
);

test("a drain sends the new limits, and shows the requests that they have cut as a warning", async () => {
  mockAsk.mockResolvedValue({ done: true, warnings: ["cut 3 requests"] });
  await traffic.drain(["s1"]);
  expect(mockAsk.mock.lastCall![1]).toMatchObject({
    do: "roll",
    leaving: ["s1"],
    drainTimeout: 5,
    stopAfter: 2,
  });
  expect(log).toHaveBeenCalledWith("warning", "cut 3 requests");
});

test("no node leaves in the canary check, so a released balancer also keeps the old nodes", async () => {
  mockAsk.mockResolvedValue({ done: true, worse: "9 % failed" });
  const compared = traffic.compare([toNode("spare1")], {}, ["s1"]);
  await expect(compared).rejects.toEqual(new CanaryFailure("the canary check failed: 9 % failed"));
  expect(mockAsk.mock.lastCall![1]).toMatchObject({
    leaving: [],
    replaces: ["s1"],
    compareSeconds: 7,
  });
});

test("the time for new nodes to start does not include drainTimeout", async () => {
  mockAsk.mockResolvedValue({ done: true });
  await traffic.admit([toNode("s1")], {});
  const { deadlineMs, readyMs } = mockAsk.mock.lastCall![1] as RollRequest;
  expect(readyMs).toBe(deadlineMs - 5000);
});

test("a drain fails if the successors hang, although their containers run", async () => {
  const cluster = { declared: [toNode("spare1")], servers: [{ name: "spare1", status: "DOWN" }] };
  mockAsk.mockResolvedValue({ done: true, cluster });
  await expect(traffic.drain(["s1"], { ids: { spare1: "1f" } })).rejects.toThrow(
    "spare1 stopped passing the health check",
  );
});

test.each([
  ["refuses", ["INI", "L4CON"], /haproxy.cfg sends its requests to port 8080, which it refuses/],
  ["opens later", ["L4CON", "L4CON", "L7OK"], /passed/],
])("a new version that %s the port in the template", async (_case, checks, expected) => {
  const replies = checks.map((check) => {
    const servers = [{ name: "spare1", port: 8080, status: "UP", check }];
    return { done: true, cluster: { servers } };
  });
  mockAsk.mockImplementation((_, request) => {
    const isLast = request.do !== "cluster" || replies.length === 1;
    return Promise.resolve(isLast ? replies[0] : replies.shift()!);
  });
  const compared = traffic.compare([{ ...toNode("spare1"), port: 3000 }], {}, ["s1"]);
  expect(await compared.then(() => "passed", String)).toMatch(expected);
});

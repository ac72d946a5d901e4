import type Docker from "dockerode";
import type { ServerStatus } from "../../../../lib/haproxy/serverStatus";
import type { Context } from "../../../../lib/provider/resourceType";
import { findDoubt, type FailedCheck } from "../../../../resources/spareBalancer/doubts";
import { readServers, runSpare, type SpareFailure } from "../../../../resources/spareBalancer/run";

let mockHasImage = true;
jest.mock("../../../../resources/spareBalancer/run");
jest.mock("../../../../lib/engine/image", () => ({
  hasImage: () => Promise.resolve(mockHasImage),
}));
jest.mock("../../../../lib/engine/exec", () => ({
  runInContainer: () => Promise.resolve({ exitCode: 1 }),
}));
beforeEach(() => {
  mockHasImage = true;
});

type Stage = SpareFailure["stage"];

/** @param copy where a copy of the running balancer fails */
function findDoubtAfter(failure: Omit<SpareFailure, "cause">, copy?: Stage) {
  jest.mocked(runSpare).mockResolvedValue(copy && { stage: copy, cause: "" });
  const running = { Id: "ha", Image: "old", Mounts: [] } as unknown as Docker.ContainerInspectInfo;
  const settings = { health: { intervalMs: 100, timeoutMs: 200 }, others: [] };
  const check = {
    candidate: { args: { image: "new" }, declaration: { settings } },
    failure: { ...failure, cause: "" },
    running,
    runningArgs: { image: "old" },
    isReplaced: true,
  } as unknown as FailedCheck;
  return findDoubt(check, { log: () => undefined } as unknown as Context);
}

test.each<[Stage, Stage | undefined, boolean]>([
  ["nodes", undefined, false],
  ["nodes", "nodes", true],
  ["nodes", "haproxy", false],
  ["haproxy", "nodes", false],
  ["haproxy", "haproxy", true],
  ["haproxy", "container", false],
])("if the change fails at %s and the copy at %s, it is deployed: %s", async (stage, copy, is) => {
  expect((await findDoubtAfter({ stage }, copy)) !== undefined).toBe(is);
});

test("a copy that only lacks its image excuses nothing", async () => {
  mockHasImage = false;
  expect(await findDoubtAfter({ stage: "container" }, "container")).toBeUndefined();
});

test.each<[string, (reading: number) => Partial<ServerStatus>, boolean]>([
  ["keeps timing out while it serves", (i) => ({ check: "L7TOUT", successes: i }), true],
  ["recovers", (i) => ({ check: i > 1 ? "L7OK" : "L7TOUT", successes: i }), false],
  ["stays blocked", () => ({ check: "L7TOUT", successes: 7 }), false],
])("without the spare balancer, a node %s; the change is deployed: %s", async (_, read, is) => {
  let reading = 0;
  jest
    .mocked(readServers)
    .mockImplementation(() =>
      Promise.resolve([{ name: "s1", ...read(reading++) } as ServerStatus]),
    );
  const doubt = await findDoubtAfter({ stage: "nodes", timedOut: ["s1"] });
  expect(doubt).toBe(is ? "s1 is too busy for the running balancer's health check too" : undefined);
});

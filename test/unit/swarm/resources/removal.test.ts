import { removeService } from "../../../../swarm/resources/removal";

/** The removed services whose task on another engine still runs, with the number of polls until it stops. */
const mockStopping = new Map<string, number>();
let mockPeak: number;
let mockEngineState: string;

jest.mock("node:timers/promises", () => ({ setTimeout: () => new Promise(setImmediate) }));
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getService: (id: string) => ({
      async remove() {
        if (id === "refused") throw new Error("no leader");
        mockStopping.set(id, 10);
        mockPeak = Math.max(mockPeak, mockStopping.size);
      },
    }),
    listContainers: async () => [],
    listNodes: async () => [{ ID: "other", Status: { State: mockEngineState } }],
    async listTasks() {
      for (const [id, polls] of mockStopping) {
        if (polls === 0) mockStopping.delete(id);
        else mockStopping.set(id, polls - 1);
      }
      const task = { NodeID: "other", Status: { State: "running" } };
      return [...mockStopping.keys()].map((ServiceID) => ({ ...task, ServiceID }));
    },
  }),
}));

beforeEach(() => {
  mockStopping.clear();
  mockPeak = 0;
  mockEngineState = "ready";
});

const NODES = Array.from({ length: 18 }, (_, i) => `s${i + 3}`);

/** @returns the services that were removed */
async function removeAll(ids: string[], signal = new AbortController().signal) {
  const results = await Promise.allSettled(ids.map((id) => removeService(id, 60_000, signal)));
  return ids.filter((_, i) => results[i].status === "fulfilled");
}

test("no more nodes stop at a time than a request has retries, also after failed removals", async () => {
  expect(await removeAll(["refused", "refused", "refused", ...NODES])).toEqual(NODES);
  expect(mockPeak).toBe(3);
  expect(mockStopping.size).toBe(0);
});

test("after Ctrl-C, no further removal begins", async () => {
  const interruption = new AbortController();
  const removed = removeAll(NODES, interruption.signal);
  interruption.abort();
  expect(await removed).toEqual(["s3", "s4", "s5"]);
});

test("a removal does not wait for a task on an engine that is down", async () => {
  mockEngineState = "down";
  expect(await removeAll(["s3"])).toEqual(["s3"]);
  expect(mockStopping.has("s3")).toBe(true);
});

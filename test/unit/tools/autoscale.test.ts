/** The autoscaler's loop, with a fake engine, clock and Pulumi. */
import autoscale from "../../../tools/autoscale";
import { applyLimited, previewLimited } from "../../../tools/stack/limitedUpdate";

const mockSettings: Record<string, string> = {};
let mockNow = 0;
let mockLoad = 0;

jest.mock("node:timers/promises", () => ({
  async setTimeout(ms: number) {
    mockNow += ms;
    if (mockNow > 600_000) process.emit("SIGINT");
  },
}));
jest.mock("../../../lib/engine/connect", () => ({
  connectDocker: () => ({ getContainer: () => ({}) }),
}));
jest.mock("../../../lib/engine/exec", () => ({
  runInContainer: async () => ({ stdout: JSON.stringify({ Responses: { ha: String(mockLoad) } }) }),
}));
jest.mock("../../../lib/haproxy/client", () => ({ callConfigurator: async () => undefined }));
jest.mock("../../../tools/site/lab", () => ({
  findLab: async () => ({ containers: [{ role: "balancer", state: "running" }] }),
  requireBalancer: () => ({ id: "ha" }),
}));
jest.mock("../../../tools/stack/stack", () => ({ chooseStack: () => "dev" }));
jest.mock("../../../tools/stack/stackConfig", () => ({
  readStackConfig: (_stack: string, key: string) => mockSettings[key],
  writeStackConfig(_stack: string, key: string, value: string) {
    const before = mockSettings[key];
    mockSettings[key] = value;
    return before;
  },
}));
jest.mock("../../../tools/stack/state", () => ({
  readState: async () => ({ proxy: { nodeCapacity: 10, subnet: "10.0.0.0/24" } }),
}));
jest.mock("../../../tools/stack/limitedUpdate", () => ({
  applyLimited: jest.fn(),
  previewLimited: jest.fn(),
}));

/** The number of nodes for each update. */
const counts: number[] = [];
/** What happens in each update, in order. The autoscaler is stopped during the last one. */
let updates: (() => void)[] = [];

beforeEach(() => {
  counts.length = 0;
  mockNow = 0;
  mockSettings.nodeCount = "2";
  jest.mocked(previewLimited).mockResolvedValue(true);
  jest.spyOn(Date, "now").mockImplementation(() => mockNow);
  jest.spyOn(console, "log").mockImplementation();
  jest.mocked(applyLimited).mockImplementation(async () => {
    counts.push(Number(mockSettings.nodeCount));
    const next = updates.shift()!;
    if (updates.length === 0) process.emit("SIGINT");
    next();
  });
});
afterEach(() => process.removeAllListeners());

const fail = () => {
  throw new Error("s4 does not serve");
};
const run = () => autoscale.run({ max: "8", min: "2", "dry-run": false } as never, []);

test("a failed update is retried, and its nodes are removed when the load falls", async () => {
  mockLoad = 28;
  const fall = () => {
    mockLoad = 0;
    fail();
  };
  updates = [fall, () => undefined, () => undefined];
  await run();
  // The update to 4 nodes is completed before a minute of less load has passed.
  expect(counts).toEqual([4, 4, 2]);
  // Ctrl-C does not interrupt the update.
  expect(jest.mocked(applyLimited).mock.lastCall![3]).toMatchObject({ aborted: false });
});

test("the setting is restored if the program does not use it", async () => {
  mockLoad = 28;
  jest.mocked(previewLimited).mockResolvedValue(false);
  await run();
  expect([counts, mockSettings.nodeCount]).toEqual([[], "2"]);
});

test("the setting is restored if the update is refused", async () => {
  mockLoad = 28;
  jest.mocked(previewLimited).mockRejectedValue(new Error("refused"));
  jest.mocked(previewLimited).mockResolvedValueOnce(false);
  await run();
  expect([counts, mockSettings.nodeCount]).toEqual([[], "2"]);
});

/** The autoscaler's loop, with a fake engine, clock and Pulumi. */
import autoscale from "../../../tools/autoscale";
import { applyLimited, previewLimited } from "../../../tools/stack/limitedUpdate";
import type { Stack } from "../../../tools/stack/stack";
import { createContextFor } from "../../support/mocks/commandContext";

const mockSettings: Record<string, string> = {};
let mockNow = 0;
let mockLoad = 0;
/** The deployed site. */
const mockSite = { nodes: 2, nodeCapacity: 10 };
/** Called before each sample. */
let mockOnSample = () => {};

jest.mock("node:timers/promises", () => ({
  async setTimeout(ms: number) {
    mockNow += ms;
    mockOnSample();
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
  findLab: async () => ({
    containers: [
      { name: "ha", role: "balancer", origin: "pulumi", state: "running" },
      ...Array.from({ length: mockSite.nodes }, (_, i) => ({
        name: `s${i + 1}`,
        origin: "pulumi",
      })),
      // None of these counts as a node of the web service.
      { name: "s20", origin: "hand" },
      { name: "spare21", origin: "pulumi" },
      { name: "api.22", origin: "pulumi" },
    ],
  }),
  requireBalancer: () => ({ id: "ha" }),
}));
jest.mock("../../../tools/stack/stackConfig", () => ({
  readStackConfig: (_stack: string, key: string) => mockSettings[key],
  writeStackConfig(_stack: string, key: string, value: string) {
    const before = mockSettings[key];
    mockSettings[key] = value;
    return before;
  },
}));
jest.mock("../../../tools/stack/limitedUpdate", () => ({
  applyLimited: jest.fn(),
  previewLimited: jest.fn(),
}));

/** The number of nodes for each update. */
const counts: number[] = [];
/** What happens in each update, in order. The autoscaler is stopped during the last one. */
let updates: (() => void)[] = [];

function deploy(nodes: number): void {
  mockSettings.nodeCount = String(nodes);
  mockSite.nodes = nodes;
}

beforeEach(() => {
  counts.length = 0;
  mockNow = 0;
  mockOnSample = () => {};
  mockSite.nodeCapacity = 10;
  deploy(2);
  updates = [() => undefined];
  jest.mocked(previewLimited).mockReset().mockResolvedValue(true);
  jest.spyOn(Date, "now").mockImplementation(() => mockNow);
  jest.spyOn(console, "log").mockImplementation();
  jest.mocked(applyLimited).mockImplementation(async () => {
    mockSite.nodes = Number(mockSettings.nodeCount);
    counts.push(mockSite.nodes);
    const next = updates.shift()!;
    if (updates.length === 0) process.emit("SIGINT");
    next();
  });
});
afterEach(() => process.removeAllListeners());

/** Like the real one, this stack keeps its state until it is told to discard it. */
function createStack(): Stack {
  let state: object | undefined;
  const stack = {
    name: "dev",
    async readState() {
      state ??= { proxy: { nodeCapacity: mockSite.nodeCapacity, subnet: "10.0.0.0/24" } };
      return state;
    },
    discardState() {
      state = undefined;
    },
  };
  return stack as unknown as Stack;
}

const fail = () => {
  throw new Error("s4 does not serve");
};
const run = () =>
  autoscale.run(
    { max: "8", min: "2", "dry-run": false } as never,
    [],
    createContextFor(createStack()),
  );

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

describe("if someone else changes the site meanwhile", () => {
  /** Calls `change` before the sample at this time. */
  function changeAt(ms: number, change: () => void): void {
    mockOnSample = () => {
      if (mockNow === ms) change();
    };
  }

  /** Calls `change` during the preview of the first scaling step. */
  function changeDuringPreview(change: () => void): void {
    const preview = jest.mocked(previewLimited).mockResolvedValueOnce(false);
    preview.mockImplementationOnce(async () => {
      change();
      return true;
    });
  }

  test("added nodes are not removed under load", async () => {
    mockLoad = 14;
    changeAt(5000, () => {
      deploy(8);
      mockLoad = 56;
    });
    await run();
    expect([counts, mockSettings.nodeCount]).toEqual([[], "8"]);
  });

  test("removed nodes are added again under load", async () => {
    deploy(8);
    mockLoad = 56;
    changeAt(5000, () => deploy(2));
    await run();
    expect(counts).toEqual([4]);
  });

  test.each([
    [2, 8, []],
    [8, 2, [4]],
  ])("nodeCount %i does not count while %i nodes are deployed", async (set, nodes, expected) => {
    deploy(nodes);
    mockSettings.nodeCount = String(set);
    mockLoad = 56;
    await run();
    expect(counts).toEqual(expected);
  });

  test("nodes that are added during the preview stay, and so does their setting", async () => {
    mockLoad = 56;
    changeDuringPreview(() => deploy(8));
    await run();
    expect([counts, mockSettings.nodeCount]).toEqual([[], "8"]);
  });

  test("a lower nodeCapacity adds nodes", async () => {
    mockLoad = 14;
    changeAt(5000, () => {
      mockSite.nodeCapacity = 5;
    });
    await run();
    expect(counts).toEqual([4]);
  });

  test("no node is removed that a just lowered nodeCapacity needs", async () => {
    deploy(4);
    mockLoad = 14;
    changeDuringPreview(() => {
      mockSite.nodeCapacity = 5;
    });
    await run();
    expect([counts, mockSettings.nodeCount]).toEqual([[], "4"]);
  });
});

/** A container that crashes at a fixed interval, and that each poll sees running. */
import { Readable } from "node:stream";
import { StartupWatcher, type WatchTargets } from "../../../../../rollout/resources/health/watch";
import { useFakeClock } from "../../../../support/mocks/fakeClock";

useFakeClock();

let mockNode: { createdAt: number; runMs: number; maxCrashes: number };
const mockCountCrashes = () =>
  Math.min(mockNode.maxCrashes, Math.floor((Date.now() - mockNode.createdAt) / mockNode.runMs));
const mockLastStart = () =>
  new Date(mockNode.createdAt + mockCountCrashes() * mockNode.runMs).toISOString();
const mockEvents = () => Readable.from(['{"Actor":{"Attributes":{"exitCode":"3"}}}']);

jest.mock("../../../../../lib/engine/exec", () => ({
  runInContainer: async () => ({ stdout: "" }),
}));
jest.mock("../../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    listContainers: async () => [{ Id: "1", Names: ["/s1"], State: "running" }],
    getEvents: async () => mockEvents(),
    getContainer: () => ({
      inspect: async () => ({
        RestartCount: mockCountCrashes(),
        State: { ExitCode: 0, FinishedAt: mockLastStart(), StartedAt: mockLastStart() },
        Path: "app",
        Args: [],
        Config: {},
      }),
      logs: async () => Buffer.from("bad setting\n"),
      getArchive: async () => [],
    }),
  }),
}));

function watch(targets: Partial<WatchTargets>) {
  const awaited = { names: { 1: "s1" }, appPort: 80, waitingFor: ["s1"], ...targets };
  const watcher = new StartupWatcher(awaited, { log: () => undefined, urn: "" });
  return { watcher, ended: watcher.follow(AbortSignal.timeout(70_000)) };
}

test.each([
  { seconds: 1, isUrgent: true, crashes: 6 },
  { seconds: 4, isUrgent: true, crashes: 3 },
  { seconds: 11, isUrgent: true, crashes: 2 },
  { seconds: 4, isUrgent: false, crashes: 6 },
  { seconds: 11, isUrgent: false, crashes: 6 },
])(
  "an exit after $seconds s is rejected at crash $crashes; urgent: $isUrgent",
  async ({ crashes, isUrgent, seconds }) => {
    mockNode = { createdAt: Date.now(), runMs: 1000 * seconds, maxCrashes: Infinity };
    const { ended } = watch({ mayReject: true, isUrgent: async () => isUrgent });
    await expect(ended).rejects.toThrow("s1 keeps crashing: exitcode 3\n  bad setting");
    expect(mockCountCrashes()).toBe(crashes);
  },
);

test.each([
  ["one late crash", 15_000, 1],
  ["three early crashes", 2000, 3],
])(
  "a version that runs after %s keeps its time, and is not reported as crashing",
  async (_, runMs, maxCrashes) => {
    mockNode = { createdAt: Date.now(), runMs, maxCrashes };
    const { ended, watcher } = watch({ mayReject: true, isUrgent: async () => true });
    await expect(ended).rejects.toThrow("aborted");
    expect(watcher.explain()).toBeUndefined();
  },
);

test("crashes from before the wait reject nothing", async () => {
  mockNode = { createdAt: Date.now() - 60_000, runMs: 4000, maxCrashes: 4 };
  await expect(watch({ mayReject: true, isUrgent: async () => true }).ended).rejects.toThrow(
    "aborted",
  );
});

test("without a version to return to, crashes are only reported", async () => {
  mockNode = { createdAt: Date.now(), runMs: 11_000, maxCrashes: Infinity };
  const { ended, watcher } = watch({});
  await expect(ended).rejects.toThrow("aborted");
  expect(watcher.explain()).toContain("s1 keeps crashing: exitcode 3");
});

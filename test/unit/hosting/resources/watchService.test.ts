import type Docker from "dockerode";
import type { Replica } from "../../../../hosting/compose/replicas";
import { watchForFault } from "../../../../hosting/resources/watchService";
import { connectDocker } from "../../../../lib/engine/connect";
import type { Context } from "../../../../lib/provider/resourceType";

jest.mock("../../../../lib/engine/connect");

const secondsAgo = (seconds: number) => new Date(Date.now() - 1000 * seconds).toISOString();
const RUNNING = { Running: true, Status: "running", ExitCode: 0 };
const RESTARTING = {
  Running: true,
  Restarting: true,
  Status: "restarting",
  ExitCode: 1,
  FinishedAt: secondsAgo(500),
};
const toReplica = (State: object, RestartCount = 0) =>
  ({ service: "worker", Created: secondsAgo(1000), RestartCount, State }) as Replica;

const healthySince = (seconds: number) =>
  toReplica({ ...RUNNING, Health: { Status: "healthy" }, StartedAt: secondsAgo(seconds) });

test.each([
  ["healthy", healthySince(300), undefined],
  ["a final exit with 0", toReplica({ Status: "exited", ExitCode: 0 }), undefined],
  ["the next crash", toReplica(RESTARTING, 2), "keeps crashing with exit code 1"],
])(
  "the watch restarts a service with its grace period, and ends at %s",
  async (_name, last, expected) => {
    const undecided = [
      // Each of the five failed runs took 100 s.
      healthySince(50),
      toReplica({ ...RESTARTING, ExitCode: 0 }, 1),
    ];
    const container = { restart: jest.fn(), inspect: jest.fn(() => undecided.shift() ?? last) };
    jest
      .mocked(connectDocker)
      .mockReturnValue({ getContainer: () => container } as unknown as Docker);
    const context = { log: jest.fn() } as unknown as Context;

    const fault = await watchForFault(toReplica(RESTARTING, 5), { crash: "error" }, context);
    expect(fault?.text).toBe(expected);
    expect(container.restart.mock.calls).toEqual([[]]);
    expect(container.inspect).toHaveBeenCalledTimes(3);
  },
);

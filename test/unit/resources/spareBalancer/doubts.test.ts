import type Docker from "dockerode";
import type { Context } from "../../../../lib/provider/resourceType";
import { findDoubt, type FailedCheck } from "../../../../resources/spareBalancer/doubts";
import { runSpare, type SpareFailure } from "../../../../resources/spareBalancer/run";

jest.mock("../../../../resources/spareBalancer/run");
jest.mock("../../../../lib/engine/exec", () => ({
  runInContainer: () => Promise.resolve({ exitCode: 1 }),
}));

type Stage = SpareFailure["stage"];

/** @returns whether the change is deployed although it has failed */
async function isExcused(change: Stage, copy: Stage | undefined, isImageDeleted: boolean) {
  jest.mocked(runSpare).mockImplementation(({ args }) => {
    const stage = isImageDeleted && args.image === "old" ? "container" : copy;
    return Promise.resolve(stage && { stage, cause: "" });
  });
  const running = { Id: "ha", Image: "old", Mounts: [] } as unknown as Docker.ContainerInspectInfo;
  const check = {
    candidate: { args: { image: "new" } },
    failure: { stage: change, cause: "" },
    running,
    runningArgs: { image: "old" },
    isImageDeleted,
    isReplaced: true,
  } as FailedCheck;
  return (await findDoubt(check, { log: () => undefined } as unknown as Context)) !== undefined;
}

test.each<[Stage, Stage | undefined, boolean]>([
  ["nodes", undefined, false],
  ["nodes", "nodes", true],
  ["nodes", "haproxy", false],
  ["haproxy", "nodes", false],
  ["haproxy", "haproxy", true],
  ["haproxy", "container", false],
])("if the change fails at %s and the copy at %s, it is deployed: %s", async (change, copy, is) => {
  expect(await isExcused(change, copy, false)).toBe(is);
});

test.each<[Stage, boolean]>([
  ["container", false],
  ["haproxy", false],
  ["nodes", true],
])(
  "if the old image is deleted and both fail at %s, the change is deployed: %s",
  async (stage, is) => {
    expect(await isExcused(stage, stage, true)).toBe(is);
  },
);

import { Readable } from "node:stream";
import type Docker from "dockerode";
import { runInContainer } from "../../../../lib/engine/exec";

// A real engine misses the end of an empty input in about one of 200 calls, which is too rare for a test.
test.each([
  { stdin: "text", isAttached: true },
  { stdin: "", isAttached: false },
  { stdin: undefined, isAttached: false },
])("stdin is attached only if there is input: $stdin", async ({ stdin, isAttached }) => {
  const end = jest.fn();
  const exec = jest.fn().mockResolvedValue({
    start: async () => Object.assign(Readable.from([]), { end }),
    inspect: async () => ({ ExitCode: 0 }),
  });
  await runInContainer({ exec } as unknown as Docker.Container, ["cat"], { stdin });
  expect(exec).toHaveBeenCalledWith(expect.objectContaining({ AttachStdin: isAttached }));
  expect(end.mock.calls).toEqual(isAttached ? [[stdin]] : []);
});

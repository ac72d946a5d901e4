import { callConfigurator } from "../../../../lib/haproxy/client";

let mockReply: object;
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({ getContainer: () => ({}) }),
}));
jest.mock("../../../../lib/engine/exec", () => ({
  runInContainer: (_: unknown, __: unknown, { onLine }: { onLine: (line: string) => void }) => {
    onLine(JSON.stringify(mockReply));
    return Promise.resolve({ stderr: "" });
  },
}));

test.each([
  ["with a code", { error: "any text", code: "node-failed" }, "node-failed"],
  ["of an older balancer", { error: "spare1 stopped passing the health check" }, "node-failed"],
  [
    "at an older balancer's deadline",
    { error: "not serving at the deadline: s1 (404)" },
    "node-failed",
  ],
  [
    "without HAProxy",
    { error: "not serving at the deadline: ha (HAProxy does not run)" },
    undefined,
  ],
  ["for another reason", { error: "HAProxy does not run" }, undefined],
])("the code of a refusal %s", async (_, reply, code) => {
  mockReply = reply;
  expect(await callConfigurator("ha", { do: "cluster" })).toEqual({ refused: reply.error, code });
});

import { buffer } from "node:stream/consumers";
import { archiveOf } from "../../../../../lib/engine/archive";
import { explainPort } from "../../../../../rollout/resources/health/listeners";
import { StartupWatcher } from "../../../../../rollout/resources/health/watch";
import { useFakeClock } from "../../../../support/mocks/fakeClock";

useFakeClock();

/** The files in a container that keeps crashing, and the command that starts it. */
const mockFiles: Record<string, string> = {};
let mockCommand = ["sh"];
let mockState: string;
let mockExits = 0;
const mockListExits = jest.fn<string, []>();
beforeEach(() => {
  mockListExits.mockImplementation(() => `@40 exitcode 0 app\n@5${mockExits++} exitcode 1 serf\n`);
});
jest.mock("../../../../../lib/engine/exec", () => ({
  runInContainer: async (_: unknown, command: string[]) => ({
    stdout: command.join().includes("s6-svdt") ? mockListExits() : "",
  }),
}));
jest.mock("../../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    listContainers: async () => [{ Id: "1", Names: ["/x-s1"], State: mockState }],
    getContainer: () => ({
      inspect: async () => ({
        RestartCount: 6,
        State: { Restarting: mockState === "restarting", ExitCode: 127 },
        Path: mockCommand[0],
        Args: mockCommand.slice(1),
        Config: { WorkingDir: "/app" },
      }),
      logs: async () =>
        Buffer.from("2026-12-23 02:44:01.7  serf: ==> Error decoding a file\nWed Dec 23\n"),
      getArchive: async ({ path }: { path: string }) => {
        if (path in mockFiles) return [await buffer(archiveOf(path, mockFiles[path]))];
        throw Object.assign(new Error("no such file"), { statusCode: 404 });
      },
    }),
  }),
}));

test.each([
  [["./start.sh"], "/app/start.sh", "#!/bin/sh\r\nexec x\r\n", "start.sh"],
  [["sh", "-c", "cd /;entry.sh web"], "/usr/local/bin/entry.sh", "#!/bin/sh\r\n", "entry.sh"],
  [["s6-svscan", "/etc/s6"], "/etc/s6/app/run", "#!/bin/sh\r\n", "run"],
  [["./start.sh"], "/app/start.sh", "#!/bin/sh\necho '\r\n'", undefined],
])("if %j keeps crashing, %s with %j is the reason: %s", async (command, path, text, file) => {
  mockState = "restarting";
  mockCommand = command;
  mockFiles[path] = text;
  const awaited = { names: { 1: "s1" }, appPort: 80, waitingFor: ["s1"], mayReject: true };
  const watch = new StartupWatcher(awaited, { log: () => undefined, urn: "" });
  await expect(watch.follow(new AbortController().signal)).rejects.toThrow(
    file
      ? `s1 keeps crashing, because ${path} has Windows line endings; to convert them: perl -pi -e 's/\\r$//' ${file}`
      : "s1 keeps crashing: exitcode 127",
  );
  delete mockFiles[path];
});

test("the error names the process that keeps crashing, and shows its last log line", async () => {
  mockState = "running";
  const awaited = { names: { 1: "s1" }, appPort: 80, waitingFor: ["s1"], mayReject: true };
  const watch = new StartupWatcher(awaited, { log: () => undefined, urn: "" });
  await expect(watch.follow(new AbortController().signal)).rejects.toThrow(
    /^s1's gossip agent keeps crashing: exitcode 1\n {2}==> Error decoding a file$/,
  );
});

test("a node that the update restarts counts as stopped only after the restart", async () => {
  mockState = "exited";
  const restarting = new Set(["1"]);
  const awaited = { names: { 1: "s1" }, appPort: 80, mayReject: true, restarting };
  const watch = new StartupWatcher(awaited, { log: () => undefined, urn: "" });
  await expect(watch.follow(AbortSignal.timeout(3000))).rejects.toThrow("aborted");
  restarting.clear();
  await expect(watch.follow(new AbortController().signal)).rejects.toThrow("s1 has stopped");
});

test.each(["begins", "ends"])(
  "an exit is no crash if the update's restart of the node %s during a poll",
  async (moment) => {
    mockState = "running";
    const restarting = new Set<string>();
    const awaited = { names: { 1: "s1" }, appPort: 80, waitingFor: ["s1"], restarting };
    const watch = new StartupWatcher(awaited, { log: () => undefined, urn: "" });
    const follow = () => expect(watch.follow(AbortSignal.timeout(2000))).rejects.toThrow("aborted");
    mockListExits.mockReturnValue("");
    await follow();

    if (moment === "ends") restarting.add("1");
    mockListExits.mockImplementationOnce(() => {
      if (moment === "begins") restarting.add("1");
      else restarting.clear();
      return "@41 exitcode 0 serf\n";
    });
    await follow();
    expect(watch.explain()).toBeUndefined();

    restarting.clear();
    mockListExits.mockReturnValue("@42 exitcode 1 app\n");
    await follow();
    expect(watch.explain()).toMatch(/^s1's application keeps crashing: exitcode 1/);
  },
);

const dns = { address: "127.0.0.11", port: 40000 };
const gossip = { address: "0.0.0.0", port: 7946 };
const at = (address: string, port: number) => ({ address, port });

test.each([
  ["nothing yet", [], undefined],
  ["the right port", [at("0.0.0.0", 80), at("0.0.0.0", 9404)], undefined],
  ["the right port with IPv6", [at("::", 80)], undefined],
  ["another port", [at("0.0.0.0", 8080)], /^listens on port 8080, but appPort is 80; /],
  [
    "only its own container",
    [at("127.0.0.1", 80)],
    /^listens on port 80 only for its own container/,
  ],
  [
    "only itself, on another port",
    [at("::1", 8080)],
    /^listens on port 8080 only .* appPort is 80/,
  ],
])("an application that listens on %s", (_, listeners, expected) => {
  const text = explainPort([dns, gossip, ...listeners], 80);
  if (expected) expect(text).toMatch(expected);
  else expect(text).toBeUndefined();
});

test("in a rollback, which overrides appPort, the hint is to restore the port", () => {
  expect(explainPort([at("0.0.0.0", 8080)], 8000, "s1", "the compose file")).toBe(
    "listens on port 8080, but the earlier version had port 8000; restore port 8000 in the compose file, and repeat the command",
  );
});

test("a rollback to another port does not advise a longer wait", async () => {
  const currentPort = { source: "the compose file", otherPort: 8080 };
  const awaited = { names: {}, appPort: 8000, waitingFor: ["s1"], currentPort };
  const watch = new StartupWatcher(awaited, { log: () => undefined, urn: "" });
  expect(await watch.explainTimeout("not serving")).toEqual(["The update has waited 0 s."]);
});

/** Requests share one `docker exec`. Its shell runs on this machine, and a script stands for the configurator. */
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { Duplex } from "node:stream";
import { startInContainer } from "../../../../lib/engine/exec";
import { callConfigurator } from "../../../../lib/haproxy/client";

jest.mock("../../../../lib/engine/exec");
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({ getContainer: () => ({}) }),
}));

/** Returns each note as the `key` of its response. */
const CONFIGURATOR = `#!/bin/sh
[ ! -e stopped ] || { echo "unable to connect" >&2; exit 1; }
request=$(cat)
case $request in *hang*) echo '{"progress":"waiting","waitingFor":[]}'; exec sleep 2 ;; esac
printf '%s\\n' "$request" | sed 's/"do":"note","text"/"done":true,"key"/'
`;

let folder: string;
let shells: ChildProcess[];
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "channel-"));
  writeFileSync(join(folder, "configurator"), CONFIGURATOR, { mode: 0o755 });
  shells = [];
  jest.mocked(startInContainer).mockImplementation(async (_, [command, ...args]) => {
    const env = { PATH: [folder, process.env.PATH].join(delimiter) };
    const shell = spawn(command, args, { cwd: folder, env });
    shells.push(shell);
    const stream = new Duplex({
      read: () => undefined,
      write: (data: Buffer, _, done) => shell.stdin.write(data, () => done()),
    });
    shell.stdin.on("error", () => undefined);
    // Docker sends the output in frames.
    shell.stdout.on("data", (data: Buffer) => {
      const header = Buffer.of(1, 0, 0, 0, 0, 0, 0, 0);
      header.writeUInt32BE(data.length, 4);
      stream.push(Buffer.concat([header, data]));
    });
    shell.on("close", () => stream.push(null));
    stream.on("close", () => shell.stdin.end());
    return { stream: Object.assign(stream, { ref: () => stream, unref: () => stream }) } as never;
  });
});
afterEach(() => {
  for (const shell of shells) shell.stdin!.end();
  rmSync(folder, { recursive: true });
});

/** Each test has a balancer of its own. */
const note = (text: string, options = {}, balancer = folder) =>
  callConfigurator(balancer, { do: "note", text }, options);

test("requests in a row share a command, and arrive unchanged", async () => {
  for (const text of ["a", "größe 👍 $HOME \\n\n".repeat(10_000), "end of the replies"]) {
    expect(await note(text)).toEqual({ done: true, key: text });
  }
  expect(shells).toHaveLength(1);
});

test("requests at the same time, and those for another balancer, have their own commands", async () => {
  await note("first");
  const outcomes = await Promise.all([note("a", {}, `${folder}-spare`), note("b"), note("c")]);
  expect(outcomes).toMatchObject([{ key: "a" }, { key: "b" }, { key: "c" }]);
  expect(shells).toHaveLength(3);
});

test("a request that the configurator has not read does not disturb the next one", async () => {
  writeFileSync(join(folder, "stopped"), "");
  expect(await note("a".repeat(500_000))).toEqual({ unavailable: "unable to connect" });
  rmSync(join(folder, "stopped"));
  expect(await note("b")).toEqual({ done: true, key: "b" });
});

test("a cancelled request ends at once, and the next one gets its own response", async () => {
  const cancellation = new AbortController();
  const onProgress = () => cancellation.abort(new Error("cancelled"));
  await expect(note("hang", { onProgress, signal: cancellation.signal })).rejects.toThrow(
    "cancelled",
  );
  expect(shells[0].exitCode).toBeNull();
  expect(await note("b")).toEqual({ done: true, key: "b" });
});

test("after a restart of the balancer, a request starts a new command", async () => {
  await note("a");
  shells[0].kill("SIGKILL");
  await once(shells[0], "close");
  await new Promise(setImmediate);
  expect(await note("b")).toEqual({ done: true, key: "b" });
});

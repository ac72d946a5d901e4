/** How the configurator learns of members and requests for its files. The command `serf` is simulated. */
import { EventEmitter } from "node:events";
import { PassThrough } from "node:stream";
import { followSerf, readMembers } from "../../../../images/ha/src/serf";

const serf = { logs: [] as PassThrough[], members: "", process: new EventEmitter() };
jest.mock("node:child_process", () => ({
  spawn: () => {
    serf.logs.push(new PassThrough());
    return Object.assign(serf.process, { stdout: serf.logs.at(-1) });
  },
  execFile: (
    _file: string,
    _args: string[],
    _limits: object,
    done: (...result: unknown[]) => void,
  ) =>
    serf.members
      ? done(null, { stdout: serf.members })
      : done(Object.assign(new Error("no agent"), { code: 1 })),
}));

test("members are read with their addresses and tags; without an agent, there are none", async () => {
  expect(await readMembers()).toBeUndefined();
  const member = { name: "s1", addr: "10.20.30.11:7946", port: 7946, status: "alive" };
  const others = { ...member, name: "x", tags: null };
  serf.members = JSON.stringify({ members: [{ ...member, tags: { role: "backend" } }, others] });
  const expected = { name: "s1", address: "10.20.30.11", status: "alive", role: "backend" };
  expect(await readMembers()).toEqual([
    { ...expected, origin: "" },
    { ...expected, name: "x", role: "", origin: "" },
  ]);
});

test("changes and queries are reported, also after a restart of the agent", async () => {
  const onChange = jest.fn();
  const nextChange = () => new Promise<void>((resolve) => onChange.mockImplementationOnce(resolve));
  void followSerf(onChange);
  for (const text of [
    "serf: EventMemberFailed: s1 10.20.30.11",
    "agent: Received event: query: load",
  ]) {
    const reported = nextChange();
    serf.logs[0].write("2026/12/22 12:00:00 [INFO] agent.ipc: Accepted client: 127.0.0.1:5000\n");
    serf.logs[0].write(`2026/12/22 12:00:00 [INFO] ${text}\n`);
    await reported;
  }
  expect(onChange).toHaveBeenCalledTimes(2);
  const exited = nextChange();
  // Simulates a failed spawn. Without a listener, emit() throws the error.
  jest.spyOn(console, "error").mockReturnValue();
  serf.process.emit("error", new Error("spawn serf EAGAIN"));
  serf.logs[0].end();
  await exited;
  while (serf.logs.length < 2) await new Promise((resolve) => setTimeout(resolve, 10));
  const again = nextChange();
  serf.logs[1].write("2026/12/22 12:00:01 [INFO] serf: EventMemberJoin: ha 10.20.30.42\n");
  await again;
});

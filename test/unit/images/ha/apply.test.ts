/** How the configurator applies a haproxy.cfg. The simulated HAProxy can fail at every step. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { decideApply, RunningConfig, type ApplyState } from "../../../../images/ha/src/apply";
import { paths } from "../../../../images/ha/src/paths";
import { listServers } from "../../../../images/ha/src/servers";
import { FakeHaproxy, NOT_PARSED, NOT_STARTED } from "../../../support/mocks/fakeHaproxy";
import { renderFor } from "../../../support/data/render";
import { LAB, SWARM_LAB } from "../../../support/data/labConfig";

const PATH = process.env.PATH;

type Mocks = typeof import("../../../support/mocks/configuratorMocks");
jest.mock("node:child_process", () =>
  jest.requireActual<Mocks>("../../../support/mocks/configuratorMocks").childProcess(),
);
jest.mock("../../../../images/ha/src/paths", () =>
  jest.requireActual<Mocks>("../../../support/mocks/configuratorMocks").mockablePaths(),
);

const textFor = (nodeCount: number) => renderFor({ ...LAB, nodeCount });
const [two, three] = [2, 3].map(textFor);
const otherTemplate = three.replace(/^ {2}balance .*/m, "  balance hdr(X-Test)");

describe("how a change is applied", () => {
  const serversOf = (text: string) =>
    listServers(text).map((node) => ({
      ...node,
      status: "UP",
      check: "L7OK",
      checking: false,
      unchangedFor: 0,
      sessions: 0,
      requests: 0,
      errors: 0,
      failed: 0,
      aborts: 0,
      successes: 0,
    }));
  const workerOn = (text: string) => ({
    id: "7 1",
    servers: serversOf(text),
    services: {},
    load: 0,
  });
  const settled: ApplyState = {
    text: two,
    isRepair: false,
    live: two,
    running: two,
    worker: workerOn(two),
  };
  const runningOn = (text: string) => ({ text, live: text, running: text });
  const wanting = (text: string) => ({ text });

  test.each<[string, Partial<ApplyState>, ReturnType<typeof decideApply>]>([
    ["no change", {}, "none"],
    ["no change (repair)", { isRepair: true }, "none"],
    ["one more server", wanting(three), "servers"],
    ["one server less", { ...settled, ...wanting(textFor(1)) }, "servers"],
    ["a changed template", wanting(otherTemplate), "file"],
    ["the first haproxy.cfg", { running: undefined, live: undefined, worker: undefined }, "file"],
    ["a manual change", { live: `${two}# by hand\n` }, "none"],
    ["a manual change (repair)", { live: `${two}# by hand\n`, isRepair: true }, "servers"],
    ["one more server and a manual change", { ...wanting(three), live: "by hand" }, "servers"],
    ["a deleted file (repair)", { live: undefined, isRepair: true }, "servers"],
    ["an interrupted apply", { running: undefined }, "file"],
    ["a worker with wrong servers", { worker: workerOn(three) }, "servers"],
    ["one more server with a host name", wanting(three.replace("10.20.30.13:", "s3:")), "file"],
    ["a port from the admin CLI", { worker: workerOn(two.replace(":8000", ":8001")) }, "file"],
    ["a port that only HAProxy can evaluate", runningOn(two.replace(":8000", ":+1")), "none"],
    ["a deleted server that cannot be added", runningOn(otherTemplate), "file"],
    ["no worker, right file", { worker: undefined }, "none"],
    ["no worker, manual change", { worker: undefined, live: "by hand" }, "file"],
    ["no worker, one more server", { ...wanting(three), worker: undefined }, "file"],
  ])("%s", (_, change, step) => {
    expect(decideApply({ ...settled, ...change })).toBe(step);
  });

  test("a removed server in maintenance is ignored, a declared one counts as present", () => {
    const [s1, s2, s3] = serversOf(three);
    const withServers = (...servers: (typeof s1)[]) =>
      decideApply({ ...settled, worker: { id: "7 1", servers, services: {}, load: 0 } });
    expect(withServers(s1, s2, { ...s3, status: "MAINT" })).toBe("none");
    expect(withServers(s1, { ...s2, status: "MAINT" })).toBe("none");
    expect(withServers(s1)).toBe("servers");
  });

  test("a server whose host name has no address counts as present", () => {
    const text = renderFor({ ...SWARM_LAB, nodeCount: 2 });
    const [s1, s2] = serversOf(text);
    const unresolved = { ...s2, address: "", port: 0, status: "MAINT (resolution)" };
    const worker = {
      id: "7 1",
      services: {},
      load: 0,
      servers: [{ ...s1, address: "10.20.30.7" }, unresolved],
    };
    expect(decideApply({ ...settled, text, running: text, live: text, worker })).toBe("none");
  });
});

describe("applying a haproxy.cfg", () => {
  let folder: string;
  let haproxy: FakeHaproxy;
  let running: RunningConfig;
  let errors: jest.SpyInstance<void, unknown[]>;
  beforeEach(async () => {
    folder = mkdtempSync(join(tmpdir(), "apply-"));
    haproxy = await FakeHaproxy.start(folder, paths);
    running = new RunningConfig();
    errors = jest.spyOn(console, "error").mockImplementation(() => undefined);
  });
  afterEach(async () => {
    await haproxy.stop();
    rmSync(folder, { recursive: true });
    process.env.PATH = PATH;
    errors.mockRestore();
  });

  const apply = async (text: string, isRepair = false) =>
    (await running.apply(text, isRepair))?.method;
  const read = (file: string) => {
    try {
      return readFileSync(file, "utf8");
    } catch {
      return undefined;
    }
  };
  /** The content of the file, and the servers that get requests. */
  const state = () => ({
    live: read(paths.config),
    servers: [...(haproxy.servers?.values() ?? [])]
      .filter(({ status }) => status !== "MAINT")
      .map(({ name }) => name),
  });
  const settledOn = (text: string) => ({
    live: text,
    servers: listServers(text).map(({ name }) => name),
  });
  const isQuery = (command: string) => /^show /.test(command);

  test("the first haproxy.cfg starts HAProxy; later, all changes except servers need a reload", async () => {
    expect(await apply(two)).toBe("start");
    expect(state()).toEqual(settledOn(two));
    const first = haproxy.id;

    haproxy.commands.length = 0;
    let atFirstChange: ReturnType<typeof state> | undefined;
    haproxy.onCommand = (command) => {
      if (!isQuery(command)) atFirstChange ??= state();
      return undefined;
    };
    expect(await apply(three)).toBe("Runtime API");
    const settings = [...three.matchAll(/default-server (.*)/g)].map(([, line]) => line);
    const [, endpoint, own] = /server s3 (\S+) (.*)/.exec(three)!;
    const s3 = [endpoint, ...settings, own].join(" ");
    expect(haproxy.commands.filter((command) => !isQuery(command))).toEqual([
      `add server nodes/s3 ${s3}`,
      "enable health nodes/s3",
      ...["state drain", "health down", "state ready"].map((to) => `set server nodes/s3 ${to}`),
    ]);
    // If HAProxy dies here, it starts with the new file.
    expect(atFirstChange).toEqual({ live: three, servers: ["s1", "s2"] });
    expect([haproxy.id, state()]).toEqual([first, settledOn(three)]);

    expect(await apply(two)).toBe("Runtime API");
    expect([haproxy.id, state()]).toEqual([first, settledOn(two)]);
    expect(await apply(two)).toBeUndefined();

    expect(await apply(otherTemplate)).toBe("reload");
    expect(state()).toEqual(settledOn(otherTemplate));
    expect(haproxy.id).not.toBe(first);
    expect(read(paths.statsFile)).toBe("#fe guid\n\n#be guid\n");
  });

  test("a new server gets the arguments of a custom `default-server`, however it is formatted", async () => {
    const customize = (text: string) =>
      text.replace("  balance ", '\tdefault-server\tweight "5" # small nodes\n$&');
    await apply(customize(two));
    expect(await apply(customize(three))).toBe("Runtime API");
    expect(haproxy.commands).toContainEqual(
      expect.stringMatching(/^add server nodes\/s3 \S+ weight 5 check /),
    );
  });

  test("if HAProxy refuses a command, HAProxy is reloaded", async () => {
    await apply(two);
    haproxy.onCommand = (command) =>
      command.startsWith("add server") ? "No, not that." : undefined;
    expect(await apply(three)).toBe("reload");
    expect(state()).toEqual(settledOn(three));
    expect(errors.mock.calls[0][0]).toMatch(
      /^reloading, because: haproxy refused "add server .*: No, not that\.$/,
    );
  });

  test("if HAProxy refuses a command and then the file, the last good file stays", async () => {
    await apply(two);
    haproxy.onCommand = (command) =>
      command.startsWith("add server") ? "No, not that." : undefined;
    writeFileSync(join(folder, "bin/haproxy"), "#!/bin/sh\necho no\nexit 1\n");
    await expect(apply(three)).rejects.toThrow("haproxy -c refused the config: no");
    expect(state()).toEqual(settledOn(two));
  });

  test.each([
    ["that does not parse", NOT_PARSED, "haproxy -c refused the config: this does not parse"],
    ["that does not start", NOT_STARTED, 'haproxy refused "reload": Success=0'],
  ])("a haproxy.cfg %s is replaced by the last good one", async (_, line, reason) => {
    await apply(two);
    await expect(apply(`${two}  ${line}\n`)).rejects.toThrow(reason);
    expect(state()).toEqual(settledOn(two));
    await apply(two);
    expect(state()).toEqual(settledOn(two));
  });

  test.each([
    ["the Runtime API", three],
    ["a reload", otherTemplate],
  ])("if the worker dies at any command of %s, the next apply succeeds", async (_, text) => {
    for (let step = 0; ; step++) {
      haproxy.onCommand = () => undefined;
      haproxy.startWorker();
      await apply(two, true);
      expect(state()).toEqual(settledOn(two));

      let count = 0;
      haproxy.onCommand = () => (count++ === step ? "die" : undefined);
      await apply(text).catch(() => undefined);
      if (count <= step) {
        expect(step).toBeGreaterThan(5);
        return;
      }
      haproxy.onCommand = () => undefined;
      await apply(text);
      expect({ step, ...state() }).toEqual({ step, ...settledOn(text) });
    }
  });

  test.each<[string, () => void]>([
    ["an incomplete candidate", () => writeFileSync(`${paths.config}.candidate`, "global\n  da")],
    ["a restarted configurator", () => (running = new RunningConfig())],
    ["an incomplete haproxy.cfg", () => writeFileSync(paths.config, two.slice(0, 100))],
  ])("with %s, the next apply succeeds", async (_, damage) => {
    await apply(two);
    damage();
    await apply(three, true);
    expect(state()).toEqual(settledOn(three));
  });

  test("a manual change lasts until the next change overwrites it and reports this", async () => {
    const applyNow = (text: string) => running.apply(text, false);
    expect(await applyNow(two)).toMatchObject({ isEditGone: false });
    writeFileSync(paths.config, `${two}# by hand\n`);
    expect(await applyNow(two)).toBeUndefined();
    expect(read(paths.config)).toBe(`${two}# by hand\n`);
    expect(await applyNow(three)).toMatchObject({ method: "Runtime API", isEditGone: true });
    expect(await applyNow(two)).toMatchObject({ method: "Runtime API", isEditGone: false });
  });

  test("a worker that s6 has started after a crash needs no reload", async () => {
    await apply(two);
    haproxy.startWorker();
    expect(await apply(two)).toBeUndefined();
    expect(await apply(three)).toBe("Runtime API");
  });

  test("if another file has changed, HAProxy is reloaded once", async () => {
    await apply(two);
    running.invalidate();
    expect([await apply(two), await apply(two)]).toEqual(["reload", undefined]);
  });
});

import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";

const runs: ChildProcess[] = [];
afterEach(() => runs.splice(0).forEach((run) => run.kill("SIGKILL")));

/** Starts a process that takes the lock of an engine. @returns the process, and a function that reads its next line */
function startRun(engine: string) {
  const script = `console.error = console.log;
    require("./test/support/jest/oneAtATime").acquireLock("${engine} ${process.pid}", "Another run is active.").then(() => console.log("runs"));
    process.stdin.resume();`;
  const run = spawn(process.execPath, ["--require", "./typescript.cjs", "--eval", script]);
  runs.push(run);
  return { run, readLine: async () => String(await once(run.stdout, "data")).trim() };
}

test("a run of the end-to-end tests waits while another run uses the same engine, until that run is killed", async () => {
  const first = startRun("one");
  expect(await first.readLine()).toBe("runs");
  expect(await startRun("other").readLine()).toBe("runs");
  const second = startRun("one");
  expect(await second.readLine()).toMatch(/^Another run /);
  first.run.kill("SIGKILL");
  expect(await second.readLine()).toBe("runs");
});

import { spawnSync } from "node:child_process";

/** Runs a command that sends itself Ctrl-C twice, and prints the reason of its signal after each. */
function pressCtrlCTwice(touches: string[], isCaught: boolean) {
  const script = `
    const context = require("./tools/cli/context").createContext(${JSON.stringify({ touches })});
    const signal = ${isCaught} && context.catchInterruptions();
    const alive = setInterval(() => {}, 1000);
    const press = (next) => {
      if (process.listenerCount("SIGINT") > 0) process.once("SIGINT", () => setImmediate(next));
      process.kill(process.pid, "SIGINT");
    };
    const report = () => require("node:fs").writeSync(1, signal.reason.message + " ");
    press(() => {
      report();
      press(() => {
        report();
        clearInterval(alive);
      });
    });`;
  const args = ["--require", "./typescript.cjs", "--eval", script];
  const { stdout, signal } = spawnSync(process.execPath, args, { encoding: "utf8" });
  return { stdout, signal };
}

test("Ctrl-C ends a command that does not catch it", () => {
  expect(pressCtrlCTwice(["site"], false)).toEqual({ stdout: "", signal: "SIGINT" });
});

test("only the second Ctrl-C ends a command that changes nothing", () => {
  expect(pressCtrlCTwice([], true)).toEqual({ stdout: "interrupted ", signal: "SIGINT" });
});

test("a command that changes the site can finish its change after any number of Ctrl-C", () => {
  const stdout = "interrupted interrupted ";
  expect(pressCtrlCTwice(["site"], true)).toEqual({ stdout, signal: null });
});

import { spawnSync } from "node:child_process";

test.each([
  ["async () => {}", 0, ""],
  ["async () => 1", 1, ""],
  ["() => new Promise(() => {})", 3, "\nThe command exited before it had finished.\n"],
])("the command %s exits with %i", (work, code, message) => {
  const script = `require("./tools/cli/command").runCommand(${work}, 3)`;
  const args = ["--require", "./typescript.cjs", "--eval", script];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect([status, stderr]).toEqual([code, message]);
});

import { execFileSync } from "node:child_process";

const COUNTS = require.resolve("../../support/counts.mjs");

const passed = { status: "passed", fullName: "starts" };
const failed = { status: "failed", fullName: "stops" };

test.each([
  [{ testResults: [passed] }, "40 passed, 0 failed\n"],
  [{ testResults: [passed, failed] }, "Failed test: a.ts: stops\n40 passed, 1 failed\n"],
  [{ testResults: [], testExecError: {} }, "Failed test: a.ts\n40 passed, 1 failed\n"],
])("a test run ends with its failed tests and the numbers: %j", (file, expected) => {
  const results = { numPassedTests: 40, testResults: [{ testFilePath: "a.ts", ...file }] };
  const script = `import(${JSON.stringify(COUNTS)}).then(({ default: Counts }) =>
    new Counts().onRunComplete(undefined, ${JSON.stringify(results)}))`;
  expect(execFileSync(process.execPath, ["--eval", script], { encoding: "utf8" })).toBe(expected);
});

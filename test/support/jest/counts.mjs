import { relative } from "node:path";
import process from "node:process";
import { stripVTControlCharacters } from "node:util";

/**
 * A Jest reporter that ends the output with the tests that this machine cannot run, the failed tests, and the line
 * `N passed, N failed` for `.ci/run`.
 */
export default class Counts {
  onRunComplete(_contexts, { numPassedTests, testResults }) {
    for (const name of testResults.flatMap(listLeftOut)) process.stdout.write(`Not run: ${name}\n`);
    const failed = testResults.flatMap(listFailures);
    for (const name of failed) process.stdout.write(`Failed test: ${name}\n`);
    process.stdout.write(`${numPassedTests} passed, ${failed.length} failed\n`);
  }
}

/** needs.ts declares a `todo` in place of the tests that `MAY_SKIP` leaves out. */
function listLeftOut({ testFilePath, testResults }) {
  const leftOut = testResults.filter(({ status }) => status === "todo");
  return leftOut.map(({ title }) => `${relative("", testFilePath)}: ${title}`);
}

function listFailures({ testExecError, testFilePath, testResults }) {
  const file = relative("", testFilePath);
  const failed = testResults.filter(({ status }) => status === "failed");
  // A test file that fails outside its tests also counts as a failure.
  return [
    ...failed.map((test) => `${file}: ${test.fullName}: ${shorten(test.failureMessages[0])}`),
    ...(testExecError ? [`${file}: ${shorten(testExecError.message || testExecError.stack)}`] : []),
  ];
}

/**
 * The start and the end of a message on one line. A CI service may keep only the end of the output, without Jest's
 * report. The output of a failed command starts with its progress, and ends with the cause.
 */
function shorten(message = "") {
  const text = stripVTControlCharacters(message)
    .replace(/^ +at .*$/gm, "")
    .replace(/\s+/g, " ");
  return text.replace(/^(.{300}).+(.{900})$/, "$1 … $2");
}

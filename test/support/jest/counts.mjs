import { relative } from "node:path";
import process from "node:process";
import { stripVTControlCharacters } from "node:util";

/** A Jest reporter that ends the output with the failed tests and the line `N passed, N failed`, for `.ci/run`. */
export default class Counts {
  onRunComplete(_contexts, { numPassedTests, testResults }) {
    const failed = testResults.flatMap(listFailures);
    for (const name of failed) process.stdout.write(`Failed test: ${name}\n`);
    process.stdout.write(`${numPassedTests} passed, ${failed.length} failed\n`);
  }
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

/** The start of a message on one line. A CI service may keep only the end of the output, without Jest's report. */
function shorten(message = "") {
  return stripVTControlCharacters(message).replace(/\s+/g, " ").slice(0, 300);
}

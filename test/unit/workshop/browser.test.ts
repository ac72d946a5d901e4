import { Computer } from "../../support/mocks/computer";

let computer: Computer;
beforeEach(() => (computer = new Computer()));
afterEach(() => computer.remove());

/** Prints the path of the browser that started. A real browser outside the home folder counts as broken. */
const OPEN = `
const launch = async ({ executablePath }) => {
  if (!executablePath.startsWith(process.env.HOME)) throw new Error("not of this test");
  require("node:child_process").execFileSync(executablePath, { stdio: "pipe" });
  return executablePath;
};
require.cache[require.resolve("playwright-core")] = { loaded: true, exports: { chromium: { launch } } };
console.log(await require("./workshop/browser").openBrowser());`;

const NO_SANDBOX = "echo No usable sandbox >&2; exit 1";

test.each([
  ["chromium", "google-chrome"],
  ["google-chrome", "chromium"],
])("if %s does not start, %s is used", async (broken, working) => {
  computer.install(`bin/${broken}`, NO_SANDBOX);
  const program = computer.install(`bin/${working}`, "");
  expect(await computer.run(OPEN)).toBe(`${program}\n`);
});

test("if no browser starts, the error gives the reason for each", async () => {
  computer.install("bin/google-chrome", "echo a library is missing >&2; exit 1");
  computer.install("bin/chromium", NO_SANDBOX);
  expect(await computer.run(OPEN)).toMatch(/a library is missing[^]*No usable sandbox/);
});

test("on macOS, Chrome is found among the applications, and the help does not name apt-get", async () => {
  const help = 'console.log(require("./workshop/browser").browserStep.help)';
  expect(await computer.run(help, { platform: "darwin" })).toMatch(/^install Google Chrome/);
  const path = "Applications/Google Chrome.app/Contents/MacOS/Google Chrome";
  const program = computer.install(path, "");
  expect(await computer.run(OPEN, { platform: "darwin" })).toBe(`${program}\n`);
});

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Computer } from "../../support/mocks/computer";

let computer: Computer;
beforeEach(() => {
  computer = new Computer();
  computer.install("logs/task 0/third-1-three-nodes.stats.html", "");
  computer.install("report/report.md", "My answer\n\n[Evidence](task-0.md)");
});
afterEach(() => computer.remove());

/** Builds the report of the home folder. No browser starts, even if this machine has one. */
const REPORT = `
const replace = (name, exports) => (require.cache[require.resolve(name)] = { loaded: true, exports });
replace("./tools/setup/paths", { ...require("./tools/setup/paths"), project: process.env.HOME });
replace("playwright-core", { chromium: { launch: () => Promise.reject(new Error("no display")) } });
await require("./workshop/report").default.run({});`;

const readReport = () => readFileSync(join(computer.home, "report/index.html"), "utf8");

test.each([
  ["is missing", "bin/firefox"],
  ["does not start", "bin/chromium"],
])(
  "if Chromium %s, the report has the answers, and links to the stats page",
  async (_, browser) => {
    computer.install(browser, "");
    expect(await computer.run(REPORT)).toMatch(
      /The report: [^]*warning: no screenshots.*\nBrowser: /,
    );
    expect(readReport()).toContain("My answer");
    expect(readReport()).toContain('<a href="../logs/task%200/third-1-three-nodes.stats.html">');
    expect(readReport()).not.toContain("<img");
  },
);

test("the report keeps the screenshot of an earlier run", async () => {
  computer.install("logs/task 0/third-1-three-nodes.stats.png", "");
  await computer.run(REPORT);
  expect(readReport()).toContain('<img src="../logs/task%200/third-1-three-nodes.stats.png"');
});

/** The folders in test/e2e are the only map from features to their tests. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, relative } from "node:path";
import { listFeatures } from "../support/jest/features";

function listTests(projects: string[], ...patterns: string[]): string[] {
  const args = ["jest", "--selectProjects", ...projects, "--listTests", "--json", ...patterns];
  const paths = JSON.parse(
    execFileSync("npx", args, { encoding: "utf8", stdio: "pipe" }),
  ) as string[];
  return paths.map((path) => relative("", path)).sort();
}

test("each file in test/e2e is in the folder of a feature, and Jest runs it", () => {
  const files = readdirSync("test/e2e", { encoding: "utf8", recursive: true })
    .filter((path) => /(^|\/)\w+\.test\.ts$/.test(path))
    .map((path) => `test/e2e/${path}`);
  expect(listTests(["e2e", "slow"])).toEqual(expect.arrayContaining(files));
  expect(listFeatures().filter((name) => name.split("/").includes("slow"))).toEqual([]);
});

test("CONTRIBUTING.md has the duration of each feature", () => {
  const rows = readFileSync("CONTRIBUTING.md", "utf8").matchAll(/^\| `([\w/]+)` +\| +\d+ +\|/gm);
  expect([...rows].map(([, name]) => name).sort()).toEqual(listFeatures());
});

describe("npm run test:feature", () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "feature-"));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  /** Runs the command with a stub for npm. @returns also the arguments of each npm script that it has run */
  function run(args: string[], failingScript = "") {
    const stub = `#!/bin/sh\nshift 2\necho "stub $*"\n[ "$1" != "${failingScript}" ]\n`;
    writeFileSync(join(folder, "npm"), stub, { mode: 0o755 });
    const command = ["--require", "./typescript.cjs", "test/support/jest/runFeature.ts", ...args];
    const { status, stderr, stdout } = spawnSync(process.execPath, command, {
      env: { ...process.env, PATH: folder + delimiter + process.env.PATH },
      encoding: "utf8",
    });
    const scripts: Record<string, string[]> = {};
    for (const [, name, rest] of stdout.matchAll(/^stub (\S+) -- ?(.*)$/gm)) {
      scripts[name] = rest.split(" ");
    }
    return { status, stderr, scripts };
  }

  test("runs the feature's tests and the unit tests of shared code, but no long test", () => {
    const { status, scripts } = run(["rollout/"]);
    expect(status).toBe(0);
    expect(Object.keys(scripts)).toEqual(["setup", "typecheck", "test:unit", "test:e2e"]);
    const unit = listTests(["unit", "heavy"], ...scripts["test:unit"]);
    expect(unit).toContain("test/unit/rollout/model.test.ts");
    expect(unit).toContain("test/unit/registered.test.ts");
    expect(unit).not.toContain("test/unit/swarm/swarm.test.ts");
    const onEngine = listTests(["e2e"], ...scripts["test:e2e"]);
    expect(onEngine).toContain("test/e2e/rollout/typicalSite.test.ts");
    expect(onEngine.filter((file) => !/^test\/e2e\/rollout\/\w+\.test/.test(file))).toEqual([]);
  });

  test("a part of a feature has the unit tests of the whole, and only its own long tests", () => {
    const { scripts } = run(["hosting/release", "--long", "--resume", "sdk"]);
    const unit = listTests(["unit", "heavy"], ...scripts["test:unit"]);
    expect(unit).toContain("test/unit/hosting/routes.test.ts");
    expect(unit).toContain("test/unit/sdk/userProgram.test.ts");
    expect(scripts["test:long"].pop()).toBe("--resume");
    const long = listTests(["slow"], ...scripts["test:long"]);
    expect(long).toContain("test/e2e/hosting/release/slow/workerFaults.test.ts");
    expect(long).toContain("test/e2e/sdk/slow/library.test.ts");
    expect(long).not.toContain("test/e2e/hosting/compose/slow/compose.test.ts");
  });

  test("a feature whose end-to-end tests are all long runs only unit tests", () => {
    expect(Object.keys(run(["workshop"]).scripts)).toEqual(["setup", "typecheck", "test:unit"]);
  });

  test("fails with the first script that fails", () => {
    const { status, scripts } = run(["swarm"], "test:unit");
    expect([status, Object.keys(scripts)]).toEqual([1, ["setup", "typecheck", "test:unit"]]);
  });

  test.each([
    [[], "Name a feature."],
    [["lab", "lib"], "lib is not a feature or an option."],
    [["lab", "--lng"], "--lng is not a feature or an option."],
    [["lab", "--resume"], "--resume needs --long."],
  ])("refuses %j before it runs anything, and lists the features", (args, reason) => {
    const { status, stderr, scripts } = run(args);
    expect([status, scripts]).toEqual([2, {}]);
    expect(stderr).toContain(reason);
    expect(stderr).toContain("\n  hosting/release\n");
  });
});

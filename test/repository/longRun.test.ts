/** `npm run test:long` with the real Jest and git, in a repository whose tests are short. */
import { execFileSync, spawnSync } from "node:child_process";
import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import { readCommit, RESULTS_FILE } from "../support/jest/longResults";

const PASSES = 'test("one", () => {}); test("two", () => {});';

const CONFIG = {
  displayName: "slow",
  runner: resolve("test/support/jest/runner.ts"),
  transform: { "\\.ts$": [require.resolve("@swc/jest"), { jsc: { target: "es2024" } }] },
};

let folder: string;
const write = (file: string, text: string) => writeFileSync(join(folder, file), text);
const git = (...args: string[]) =>
  execFileSync("git", ["-c", "user.name=a", "-c", "user.email=a@b", ...args], { cwd: folder });

function commit(): void {
  git("add", "--all");
  git("commit", "--quiet", "--allow-empty", "--message", "a commit");
}

beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), "long-run-")));
  mkdirSync(join(folder, "test"));
  write(".gitignore", readFileSync(".gitignore", "utf8"));
  write("Pulumi.dev.yaml", "");
  write("jest.config.json", JSON.stringify(CONFIG));
  write("test/good.test.ts", PASSES);
  git("init", "--quiet");
  commit();
});
afterEach(() => rmSync(folder, { recursive: true }));

/** @returns the exit code, and the results that the run has saved, each as its outcome and the name of its file */
function runLong(args: string[] = [], variables: NodeJS.ProcessEnv = {}) {
  const file = join(folder, RESULTS_FILE);
  const before = readFileSync(file, { encoding: "utf8", flag: "a+" });
  const script = ["--require", resolve("typescript.cjs"), resolve("test/support/jest/runLong.ts")];
  const PATH = resolve("node_modules/.bin") + delimiter + process.env.PATH;
  const { status } = spawnSync(process.execPath, [...script, ...args], {
    cwd: folder,
    env: { ...process.env, ...variables, PATH },
  });
  const added = readFileSync(file, "utf8").slice(before.length);
  const rows = added.matchAll(/^(\w+)\t\d+ s\t[^\t]+\ttest\/(\w+)\.test\.ts$/gm);
  return { status, saved: [...rows].map(([, outcome, name]) => `${outcome} ${name}`).sort() };
}

test("--resume repeats each kind of failure, and skips a passed file until the next commit", () => {
  write("test/assertion.test.ts", 'test("one", () => expect(1).toBe(2));');
  write("test/cleanup.test.ts", `${PASSES} afterAll(() => { throw new Error("left over"); });`);
  write("test/syntax.test.ts", "test(");
  commit();
  const failed = ["failed assertion", "failed cleanup", "failed syntax"];
  expect(runLong()).toEqual({ status: 1, saved: [...failed, "passed good"] });
  expect(runLong(["--resume"])).toEqual({ status: 1, saved: failed });
  expect(runLong(["--resume", "good"])).toEqual({ status: 0, saved: [] });
  expect(runLong(["--resume", "misspelled"])).toEqual({ status: 1, saved: [] });
  commit();
  expect(runLong(["--resume", "good"])).toEqual({ status: 0, saved: ["passed good"] });
});

test("a run that is killed keeps the results of the files that have ended", () => {
  // This file needs the whole CPU, so it runs last. The parent of its worker is Jest.
  write("test/largeLab.test.ts", `${PASSES} if (process.env.KILL) process.kill(process.ppid, 9);`);
  expect(runLong([], { KILL: "1" })).toEqual({ status: 1, saved: ["passed good"] });
  expect(runLong(["--resume"])).toEqual({ status: 0, saved: ["passed largeLab"] });
});

test("a file has not passed if only some of its tests have run, or if it has failed since", () => {
  write("test/good.test.ts", `${PASSES} if (process.env.FAIL) throw new Error("by chance");`);
  expect(runLong(["-t", "one"]).saved).toEqual(["partial good"]);
  expect(runLong(["--resume"]).saved).toEqual(["passed good"]);
  expect(runLong([], { FAIL: "1" }).saved).toEqual(["failed good"]);
  expect(runLong(["--resume"]).saved).toEqual(["passed good"]);
});

test.each([
  ["MAY_SKIP has left out a test", 'test.todo("three");'],
  ["the checkout was edited while it ran", 'require("fs").writeFileSync("fix.ts", "");'],
])("a file has not passed if %s", (_, line) => {
  write("test/good.test.ts", PASSES + line);
  expect(runLong()).toEqual({ status: 0, saved: ["partial good"] });
});

test("a pass with the default seed does not count for another one", () => {
  runLong([], { SEED: "" });
  expect(runLong(["--resume"], { SEED: "100" }).saved).toEqual(["passed good"]);
});

test.each([
  ["a repository", () => undefined],
  ["a commit", () => git("init", "--quiet")],
])("without %s, results are saved, but --resume skips nothing", (_, prepare) => {
  rmSync(join(folder, ".git"), { recursive: true });
  prepare();
  expect(runLong()).toEqual({ status: 0, saved: ["passed good"] });
  expect(runLong(["--resume"])).toEqual({ status: 0, saved: ["passed good"] });
});

test("each uncommitted edit counts as another commit, but a setting or a log does not", () => {
  const clean = readCommit(folder);
  expect(clean.split("+")[0]).toBe(String(git("rev-parse", "--short=8", "HEAD")).trim());
  symlinkSync("..", join(folder, "test/link"));
  write("Pulumi.dev.yaml", "config: {}");
  write("long.log", "PASS");
  expect(readCommit(folder)).toBe(clean);
  const commits = new Set([clean]);
  for (const file of ["test/good.test.ts", "test/new.ts", "new.ts"]) {
    for (const text of ["1", "2"]) {
      write(file, text);
      commits.add(readCommit(folder));
    }
  }
  expect(commits.size).toBe(7);
});

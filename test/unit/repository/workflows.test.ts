/** Runs the scripts of the pull request workflows as GitHub does, with a stub for the preview command. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { parse } from "yaml";
import { listSteps } from "../../support/workflow";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "workflow-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

const fake = (program: string, script: string) =>
  writeFileSync(join(folder, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });

/** A step without `shell` gets `bash -e`, which ignores a failure at the beginning of a pipe. */
function runStep({ run, env }: { run: string; env: Record<string, string> }) {
  const script = join(folder, "step.sh");
  const summary = join(folder, "summary");
  writeFileSync(script, run);
  writeFileSync(summary, "");
  const PATH = [folder, process.env.PATH].join(delimiter);
  const { status, stdout } = spawnSync("bash", ["-e", script], {
    cwd: folder,
    env: { ...env, PATH, GITHUB_STEP_SUMMARY: summary, RUNNER_TEMP: folder },
    encoding: "utf8",
  });
  return { isGreen: status === 0, log: stdout, summary: readFileSync(summary, "utf8") };
}

describe("the workflow in docs/server.md", () => {
  const preview = listSteps("docs/server.md", "pull_request", () => "").at(-1)!;

  test("has the warnings in its summary, which Pulumi writes to standard error", () => {
    fake("ssh", "echo '+ server s3'; echo 'warning: an interruption' >&2");
    const summary = "    + server s3\n    warning: an interruption\n";
    expect(runStep(preview)).toEqual({ isGreen: true, log: summary, summary });
  });

  test.each([
    ["the preview", 1],
    ["ssh", 255],
  ])("fails if %s fails, and has the reason in its summary", (_, code) => {
    fake("ssh", `echo 'error: the reason' >&2; exit ${code}`);
    expect(runStep(preview)).toMatchObject({ isGreen: false, summary: "    error: the reason\n" });
  });
});

describe("review.yml", () => {
  const file = readFileSync(".github/workflows/review.yml", "utf8");
  const { jobs } = parse(file) as { jobs: { review: { steps: { run: string }[] } } };
  const review = { run: jobs.review.steps.at(-1)!.run, env: { BASE: "1a2b" } };
  /** The sixth argument of npm is the file for the review. */
  const WRITE = `[ "$1 $2 $3 $4 $5" = "run review -- 1a2b --output" ] && echo '### A review' >"$6"`;

  test.each([
    ["without differences", 0],
    ["with differences", 1],
  ])("succeeds %s, and has the review as its summary", (_, code) => {
    fake("npm", `${WRITE}; echo '→ reading' >&2; exit ${code}`);
    const summary = "### A review\n";
    expect(runStep(review)).toEqual({ isGreen: true, log: "→ reading\n", summary });
  });

  test.each([
    ["a failed installation or a crash", "exit 1"],
    ["a failed preview", "exit 2"],
    ["a kill after the review was written", `${WRITE}; exit 137`],
  ])("fails after %s, and has the reason in its summary", (_, exit) => {
    fake("npm", `echo 'the reason' >&2; ${exit}`);
    const summary = "### The review failed\n\n    the reason\n";
    expect(runStep(review)).toMatchObject({ isGreen: false, summary });
  });
});

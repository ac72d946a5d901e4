/** Runs the scripts of the pull request workflows as GitHub does, with a stub for the preview command. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { runInNewContext } from "node:vm";
import { parse } from "yaml";
import { readTriggers } from "../support/manual/workflow";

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
    env: {
      ...env,
      PATH,
      GITHUB_OUTPUT: join(folder, "output"),
      GITHUB_STEP_SUMMARY: summary,
      RUNNER_TEMP: folder,
    },
    encoding: "utf8",
  });
  return { isGreen: status === 0, log: stdout, summary: readFileSync(summary, "utf8") };
}

test("no pull request starts the workflow that has the server's key", () => {
  expect(readTriggers("docs/server.md")).toEqual({ push: { branches: ["main"] } });
});

describe("review.yml", () => {
  interface Job {
    if?: string;
    permissions: object;
    steps: { run: string; uses?: string }[];
  }
  const file = readFileSync(".github/workflows/review.yml", "utf8");
  const { jobs } = parse(file) as { jobs: Record<"comment" | "review", Job> };
  const review = { run: jobs.review.steps.at(-1)!.run, env: {} };
  const MARKER = "<!-- npx scaling-lab review -->\n";
  /** The sixth argument of npx is the file for the review. */
  const WRITE = `[ "$2 $3 $5" = "scaling-lab review --output" ] && echo '### A review' >"$6"`;
  beforeEach(() => fake("npm", ""));

  test.each([
    ["without differences", 0, true],
    ["with differences", 1, true],
    ["with a stack that fails", 2, false],
    ["that is killed at its end", 137, false],
  ])("a review %s is the job's summary and output", (_, code, isGreen) => {
    fake("npx", `${WRITE}; echo '→ reading' >&2; exit ${code}`);
    const summary = "### A review\n";
    expect(runStep(review)).toEqual({ isGreen, log: "→ reading\n", summary });
    expect(readFileSync(join(folder, "output"), "utf8")).toBe(`text=${btoa(summary)}\n`);
  });

  test.each(["npm", "npx"])("fails if %s fails, and has the reason in its summary", (program) => {
    fake(program, "echo 'the reason' >&2; exit 1");
    const summary = `${MARKER}### The review failed\n\n    the reason\n`;
    expect(runStep(review)).toMatchObject({ isGreen: false, summary });
  });

  test("only a job that runs no code of the pull request can write, and not for a fork", () => {
    expect(jobs.review.permissions).toEqual({ contents: "read" });
    expect(jobs.comment.permissions).toEqual({ "pull-requests": "write" });
    expect(jobs.comment.steps.filter(({ uses }) => uses)).toEqual([]);
    const commentsFor = (from: string) =>
      runInNewContext(jobs.comment.if!, {
        cancelled: () => false,
        needs: { review: { outputs: { text: "a" } } },
        github: {
          repository: "me/shop",
          event: { pull_request: { head: { repo: { full_name: from } } } },
        },
      }) as boolean;
    expect([commentsFor("me/shop"), commentsFor("you/shop")]).toEqual([true, false]);
  });

  test.each([
    ["creates its comment", "", "POST repos/me/shop/issues/7/comments"],
    ["updates its comment", "echo 42", "PATCH repos/me/shop/issues/comments/42"],
  ])("%s, and the text stays text", (_, listComments, request) => {
    const text = `${MARKER}$(touch made) "quoted" \`code\`\n`;
    const write = 'echo "$4 $5"; cat "${7#body=@}"';
    fake("gh", `if [ "$2" = --paginate ]; then ${listComments || ":"}; else ${write}; fi`);
    const env = { GITHUB_REPOSITORY: "me/shop", NUMBER: "7", TEXT: btoa(text) };
    expect(runStep({ run: jobs.comment.steps[0].run, env })).toMatchObject({
      isGreen: true,
      log: `${request}\n${text}`,
    });
  });
});

test.each(["test", "long"])("%s.yml does not pass without the official provider", (name) => {
  const workflow = readFileSync(`.github/workflows/${name}.yml`, "utf8");
  expect(workflow).toContain("npm run test:e2e");
  expect(workflow).not.toMatch(/MAY_SKIP.*official-provider/);
});

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { CommitReader, nameCommit } from "../../../../lib/state/commits";

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "commits-"));
  write({
    "my app/.dockerignore": "infra\nDockerfile\n",
    "my app/Dockerfile": "",
    "my app/main.py": "",
    "my app/infra/Pulumi.dev.yaml": "",
    ".gitignore": "*.log\nnode_modules\n",
    "README.md": "",
  });
});
afterEach(() => rmSync(root, { recursive: true }));

function write(files: Record<string, string>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    writeFileSync(join(root, name), text);
  }
}

const git = (...args: string[]) =>
  execFileSync("git", ["-c", "user.name=a", "-c", "user.email=a@b", ...args], {
    cwd: root,
    encoding: "utf8",
  });

function commit(message = "A change"): string {
  git("init", "--quiet");
  git("add", "--all");
  git("commit", "--quiet", "--message", message);
  return git("rev-parse", "--short", "HEAD").trim();
}

const read = (name = "my app") =>
  new CommitReader().read([
    { folder: join(root, name), dockerfile: join(root, name, "Dockerfile") },
  ]);

test.each([
  ["my app/main.py", "-dirty-8d4c"],
  ["my app/new/größe.py", "-dirty-8d4c"],
  ["my app/Dockerfile", "-dirty-8d4c"],
  ["my app/infra/Pulumi.dev.yaml", ""],
  ["my app/debug.log", ""],
  ["README.md", ""],
])("after an edit of %s, the name ends with %j", async (file, mark) => {
  const hash = commit();
  write({ [file]: "edited" });
  expect(nameCommit((await read())!, "sha256:8d4c2053191e")).toBe(hash + mark);
});

test("a staged change and a deleted file are uncommitted too", async () => {
  commit();
  git("rm", "--quiet", "my app/main.py");
  expect((await read())!.isDirty).toBe(true);
});

test("there is no commit outside of a repository, before the first one, and in a folder that git ignores", async () => {
  expect(await read()).toBeUndefined();
  git("init", "--quiet");
  expect(await read()).toBeUndefined();
  commit();
  write({ "node_modules/lab/Dockerfile": "" });
  expect(await read("node_modules/lab")).toBeUndefined();
});

test("a subject cannot control a terminal, and has a limited length", async () => {
  commit(`\u001b[2JFix <b>"$HOME"</b> \u202e👍${"a".repeat(500)}\n\nThe reason.`);
  const { subject } = (await read())!;
  expect(subject).toMatch(/^\[2JFix <b>"\$HOME"<\/b> {2}👍a+$/u);
  expect([...subject]).toHaveLength(200);
});

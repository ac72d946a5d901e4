/** Which files of a project stay out of its images. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { DatabaseSync } from "node:sqlite";
import type { Service } from "../../../../hosting/compose/model";
import {
  isData,
  listWrittenPaths,
  listWrittenPathWarnings,
} from "../../../../hosting/checks/writtenPaths";
import type { DeclaredLab } from "../../../../lib/checks/host";
import { digestFiles } from "../../../../lib/engine/buildFiles";
import { STRAY_FILES } from "../../../../lib/engine/strayFiles";
import { listIgnored } from "../../../../tools/init/ignored";
import { buildProjectFiles } from "../../../../tools/init/files";
import { leaveFiles, listStrayFiles } from "../../../support/data/strayFiles";

const before = process.cwd();
let root: string;
beforeEach(() => {
  root = realpathSync(mkdtempSync(join(tmpdir(), "ignored-")));
  process.chdir(root);
  execFileSync("git", ["init", "--quiet"]);
});
afterEach(() => {
  process.chdir(before);
  rmSync(root, { recursive: true });
});

function write(path: string, text = ""): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

/** An application whose web service mounts folders of the host. */
const mounting = (context: string, ...sources: string[]) => {
  const volumes = sources.map((source) => ({
    type: "bind",
    source: join(root, source),
    target: "/x",
  }));
  const web: Service = { build: { context: join(root, context) }, volumes };
  return { compose: { model: { name: "shop", services: { web } } } };
};

const STRAY = STRAY_FILES.map((name) => `**/${name}`);
const PROJECT_LINES = [
  ".pulumi-state",
  "Pulumi.*.yaml",
  "Pulumi.yaml",
  "scaling-lab.cjs",
  ".scaling-lab",
  "node_modules",
];
const EXPECTED_LINES = [...PROJECT_LINES, ".git", ...STRAY];

test("no file that init writes produces a new version", () => {
  write("Dockerfile", "FROM x\nCOPY . .\n");
  write(".dockerignore", listIgnored({ folder: "." }).get(".dockerignore")!.join("\n"));
  const files = { folder: ".", dockerfile: "Dockerfile" };
  const before = digestFiles(files);
  for (const { path, text } of buildProjectFiles("package", { name: "shop", settings: {} })) {
    write(path, text);
  }
  expect(digestFiles(files)).toBe(before);
});

test("with the lines that init adds, stray files of desktops and editors do not produce a new version", () => {
  write("Dockerfile", "FROM x\nCOPY . .\n");
  write("src/app.py");
  write(".dockerignore", listIgnored({ folder: "." }).get(".dockerignore")!.join("\n"));
  const files = { folder: ".", dockerfile: "Dockerfile" };
  const before = digestFiles(files);
  for (const folder of [".", "src"]) leaveFiles(folder, listStrayFiles("app.py"));
  expect(digestFiles(files)).toBe(before);
});

test("the lines are in the file that Docker reads", () => {
  expect(listIgnored({ folder: "." }).get(".dockerignore")).toEqual(EXPECTED_LINES);
  expect(listIgnored(mounting("api")).get(".dockerignore")).toEqual(EXPECTED_LINES);
  write("web.Dockerfile.dockerignore");
  const { compose } = mounting(".");
  compose.model.services.web.build!.dockerfile = "web.Dockerfile";
  expect([...listIgnored({ compose }).keys()]).toEqual([
    ".gitignore",
    "web.Dockerfile.dockerignore",
  ]);
});

test("a build above the project leaves out the state of the project", () => {
  mkdirSync("apps/web", { recursive: true });
  process.chdir("apps/web");
  const ignored = listIgnored(mounting(".", "apps/web/uploads"));
  expect([...ignored.keys()]).toEqual([".gitignore", "../../.dockerignore"]);
  expect(ignored.get("../../.dockerignore")).toEqual([
    ...PROJECT_LINES.map((line) => `apps/web/${line}`),
    "node_modules",
    ".git",
    ...STRAY,
    "apps/web/uploads",
  ]);
});

test.each<[string, string, Record<string, string>, boolean | undefined]>([
  ["it does not exist yet", "uploads", {}, true],
  ["only .gitkeep is in it", "uploads", { "uploads/.gitkeep": "" }, true],
  ["only Windows has written there", "uploads", { "uploads/Thumbs.db": "" }, true],
  ["git ignores it", "uploads", { "uploads/a.jpg": "", ".gitignore": "uploads/*\n" }, true],
  ["it has other files that git does not know", "uploads", { "uploads/a.jpg": "" }, false],
  ["Docker ignores it", "uploads", { ".dockerignore": "uploads\n" }, undefined],
  ["the image needs it", "dist", { Dockerfile: "FROM x\nCOPY ./dist /x\n" }, undefined],
  ["the image needs a part", "dist", { Dockerfile: 'COPY --link ["dist/a", "/"]' }, undefined],
  ["it is the project itself", ".", {}, undefined],
  ["it is outside", "../uploads", {}, undefined],
])("a folder that a service writes is data if %s", (_, folder, files, expected) => {
  for (const [path, text] of Object.entries(files)) write(path, text);
  expect(listWrittenPaths(mounting(".", folder)).map(isData)).toEqual(
    expected === undefined ? [] : [expected],
  );
});

test("a folder whose files are in git is source code", () => {
  write("src/deep/main.py");
  write("uploads/deep/.gitkeep");
  execFileSync("git", ["add", "."]);
  expect(listWrittenPaths(mounting(".", "src", "uploads")).map(({ path }) => path)).toEqual([
    "uploads",
  ]);
});

describe("a SQLite database", () => {
  function addRow(path: string): DatabaseSync {
    mkdirSync(dirname(path), { recursive: true });
    const database = new DatabaseSync(path);
    database.exec(
      "PRAGMA journal_mode=WAL; CREATE TABLE IF NOT EXISTS t (n); INSERT INTO t VALUES (1)",
    );
    return database;
  }
  const listWarnings = (app: ReturnType<typeof mounting>) =>
    listWrittenPathWarnings({ topology: { app } } as unknown as DeclaredLab);

  test.each([
    ["is mounted itself", ".", "app/db.sqlite3", "app/db.sqlite3"],
    ["is mounted itself, with any name", ".", "app/store", "app/store"],
    ["is in the mounted build context", ".", ".", "db.sqlite3"],
    ["is in mounted source code", ".", "app", "app/.data/shop.db"],
    ["is in a build context below the mount", "app", ".", "app/shop.db"],
  ])("that %s changes no image after init", (_, context, mount, path) => {
    write("app/main.py");
    write(join(context, "Dockerfile"), "FROM x\nCOPY . .\n");
    execFileSync("git", ["add", "."]);
    addRow(path).close();
    const app = mounting(context, mount);
    const ignoreFile = join(context, ".dockerignore");
    const line = relative(context, path);
    expect(listWarnings(app)).toEqual([
      expect.stringContaining(`add these two lines to ${ignoreFile}: ${line} and ${line}-*`),
    ]);

    write(ignoreFile, listIgnored(app).get(ignoreFile)!.join("\n"));
    const files = { folder: context, dockerfile: join(context, "Dockerfile") };
    const digest = digestFiles(files);
    const database = addRow(path);
    expect(digestFiles(files)).toBe(digest);
    database.close();
    expect(digestFiles(files)).toBe(digest);
    expect(listWarnings(app)).toEqual([]);
  });

  test("counts before its first table", () => {
    write("db.sqlite3");
    expect(listWrittenPaths(mounting(".", "db.sqlite3")).map(isData)).toEqual([true]);
  });

  test("that git tracks stays in the image, and is reported only if it is mounted itself", () => {
    addRow("fixtures/test.db").close();
    execFileSync("git", ["add", "."]);
    expect(listWrittenPaths(mounting(".", "."))).toEqual([]);
    expect(listWrittenPaths(mounting(".", "fixtures/test.db")).map(isData)).toEqual([false]);
  });

  test("is not confused with other files that git does not track", () => {
    write("settings.py", "DEBUG = False");
    write("empty.py");
    write("Thumbs.db", "pictures");
    expect(listWrittenPaths(mounting(".", ".", "settings.py", "empty.py"))).toEqual([]);
  });
});

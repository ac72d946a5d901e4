import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { planTopology } from "../../../../lib/plan/planTopology";
import {
  checkContext,
  INIT_FILES,
  listFolderContext,
  listContextWarnings,
} from "../../../../lib/checks/checkContext";
import { DOCKER_IGNORED } from "../../../../tools/init/ignored";
import { LAB } from "../../../support/data/labConfig";

const originalCwd = process.cwd();
beforeEach(() => {
  process.chdir(mkdtempSync(join(tmpdir(), "context-")));
  writeFileSync("Dockerfile", "FROM debian\n");
  writeFileSync("Pulumi.test.yaml", "");
  for (const folder of [".pulumi-state/.pulumi", ".git", "shop"]) {
    mkdirSync(folder, { recursive: true });
  }
  writeFileSync("shop/Dockerfile", "FROM debian\n");
});
afterEach(() => {
  const folder = process.cwd();
  process.chdir(originalCwd);
  rmSync(folder, { recursive: true });
});

const check = (app: string) => {
  const lab = { topology: planTopology({ ...LAB, app }) };
  const contexts = listFolderContext(lab.topology.app.folder);
  return [...checkContext(contexts, LAB.stack, app), ...listContextWarnings(contexts, app)].map(
    (text) => text.split(": ").at(-1),
  );
};

test("an image must not contain the state, and the message names the line that excludes it", () => {
  expect(check(".")).toEqual([".pulumi-state", "Pulumi.*.yaml", ".git"]);
  writeFileSync(".dockerignore", ".git\nPulumi.*.yaml\n");
  expect(check(".")).toEqual([".pulumi-state"]);
  writeFileSync(".dockerignore", DOCKER_IGNORED.join("\n"));
  expect(check(".")).toEqual([]);
});

test("symlinks to the state are allowed, even next to a .DS_Store file", () => {
  rmSync(".pulumi-state/.pulumi", { recursive: true });
  symlinkSync("/elsewhere", ".pulumi-state/.pulumi");
  writeFileSync(".pulumi-state/.DS_Store", "");
  expect(check(".")).toEqual(["Pulumi.*.yaml", ".git"]);
});

test("an application in a subfolder needs no .dockerignore", () => {
  expect(check("shop")).toEqual([]);
});

test("a project from an older init is told to leave its files out of the build", () => {
  for (const file of ["Pulumi.yaml", "scaling-lab.cjs", ".scaling-lab"]) writeFileSync(file, "");
  writeFileSync(".dockerignore", ".git\n.pulumi-state\nPulumi.*.yaml\n");
  expect(check(".")).toEqual(["Pulumi.yaml, scaling-lab.cjs, .scaling-lab"]);
  expect(check("shop")).toEqual([]);
  writeFileSync(".dockerignore", DOCKER_IGNORED.join("\n"));
  expect(check(".")).toEqual([]);
});

describe("a project below the root of the build context", () => {
  const contexts = listFolderContext("..");
  beforeEach(() => {
    mkdirSync("infra/.pulumi-state/.pulumi", { recursive: true });
    process.chdir("infra");
    mkdirSync("node_modules");
    for (const file of [...INIT_FILES, "Pulumi.test.yaml"]) writeFileSync(file, "");
    writeFileSync("../.dockerignore", ".git\n");
  });
  afterEach(() => process.chdir(".."));

  test("the error and the warning advise the one line that ends both", () => {
    expect(check("..")).toEqual(["infra", "infra"]);
    writeFileSync("../.dockerignore", ".git\ninfra\n");
    expect(check("..")).toEqual([]);
  });

  test("packages in the image are only a warning", () => {
    writeFileSync("../.dockerignore", ".git\ninfra/*\n!infra/node_modules\n");
    expect(checkContext(contexts, LAB.stack, "..")).toEqual([]);
    expect(check("..")).toEqual(["infra"]);
  });

  test("a folder that has the application is not excluded as a whole", () => {
    expect(checkContext(contexts, LAB.stack, "compose.yaml")).toEqual([
      expect.stringContaining(": infra/.pulumi-state"),
      expect.stringContaining(": infra/Pulumi.*.yaml"),
    ]);
  });
});

test.each([".dockerignore", "Dockerfile"])("a %s in UTF-16 is refused by name", (file) => {
  writeFileSync(file, Buffer.from("\ufeff.pulumi-state\r\nPulumi.*.yaml\r\n", "utf16le"));
  expect(checkContext(listFolderContext("."), "test")).toEqual([
    expect.stringMatching(new RegExp(`${file}: .*save the file as UTF-8$`)),
  ]);
});

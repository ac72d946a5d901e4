import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { chooseAllowGit, type LockedPackages } from "../../../../tools/init/npmConfig";
import { createContextFor } from "../../../support/mocks/commandContext";

const FROM_GIT = { resolved: "git+https://git.example/lab.git#1f2e" };
const LOCKED: LockedPackages = {
  "": { devDependencies: { lab: "" } },
  "node_modules/lab": FROM_GIT,
};

test.each<[string, LockedPackages, string | undefined]>([
  ["the package comes from git", LOCKED, "root"],
  ["another package needs one from git", { ...LOCKED, "node_modules/deep": FROM_GIT }, "all"],
  ["a workspace names the package", { ...LOCKED, "": {} }, "all"],
  [
    "it comes from a file",
    { ...LOCKED, "node_modules/lab": { resolved: "file:a.tgz" } },
    undefined,
  ],
])("if %s, allow-git is as narrow as possible", (_, packages, expected) => {
  expect(chooseAllowGit(packages)).toBe(expected);
});

test.each([
  [undefined, "allow-git=root\n"],
  ["fund=false", "fund=false\nallow-git=root\n"],
  ["allow-git = none\n", "allow-git = none\n"],
])("init turns the .npmrc %j into %j, and writes the free subnet", async (before, after) => {
  const cwd = process.cwd();
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "npmrc-")));
  const program = join(folder, "node_modules/lab");
  jest.resetModules();
  jest.doMock("../../../../tools/setup/paths", () => ({
    ...jest.requireActual<object>("../../../../tools/setup/paths"),
    isPackage: true,
    programFolder: program,
  }));
  jest.doMock("../../../../hosting/checks/otherProjects", () => ({
    refuseUnreadProject: () => Promise.resolve(),
  }));
  jest.doMock("../../../../lib/engine/connect", () => ({ connectDocker: () => ({}) }));
  jest.doMock("../../../../lib/checks/freePorts", () => ({
    isFree: () => Promise.resolve(true),
    findFreeSubnet: () => Promise.resolve("10.0.0.0/24"),
  }));
  const init =
    jest.requireActual<typeof import("../../../../tools/init")>("../../../../tools/init").default;
  jest.spyOn(console, "log").mockImplementation();
  mkdirSync(program, { recursive: true });
  process.chdir(folder);
  try {
    writeFileSync(join(program, "package.json"), '{ "name": "lab" }');
    writeFileSync("package-lock.json", JSON.stringify({ packages: LOCKED }));
    writeFileSync("Dockerfile", "EXPOSE 8000\n");
    if (before !== undefined) writeFileSync(".npmrc", before);
    await init.run({ yes: true }, [], createContextFor());
    expect(readFileSync(".npmrc", "utf8")).toBe(after);
    expect(readFileSync("Pulumi.dev.yaml", "utf8")).toContain("subnet: 10.0.0.0/24");
  } finally {
    process.chdir(cwd);
    rmSync(folder, { recursive: true });
  }
});

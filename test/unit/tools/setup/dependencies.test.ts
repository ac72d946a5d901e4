import { spawnSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";

const SCRIPT = "dependencies.cjs";
let checkout: string;
beforeEach(() => {
  checkout = realpathSync(mkdtempSync(join(tmpdir(), "dependencies-test-")));
  for (const folder of ["bin", "node_modules/.bin"]) {
    mkdirSync(join(checkout, folder), { recursive: true });
  }
  for (const file of ["checkNode.cjs", SCRIPT]) {
    cpSync(join(__dirname, "../../../../tools/setup", file), join(checkout, "tools/setup", file));
  }
  cpSync(join(__dirname, "../../../../tools/pulumi"), join(checkout, "tools/pulumi"), {
    recursive: true,
  });
  writeFileSync(join(checkout, "bin/npm"), '#!/bin/sh\nexit "${NPM_EXIT-0}"\n');
  chmodSync(join(checkout, "bin/npm"), 0o755);
  writeFileSync(join(checkout, "bin/command.cjs"), `require("../tools/setup/${SCRIPT}");\n`);
});
afterEach(() => rmSync(checkout, { recursive: true }));

/** `locked` and `installed` are the times of the lock file and of npm's record of the installation, in s. */
function run(locked: number, installed: number | undefined, env = {}, command = "start") {
  const write = (file: string, time: number) => {
    writeFileSync(join(checkout, file), "{}");
    utimesSync(join(checkout, file), time, time);
  };
  write("package-lock.json", locked);
  if (installed !== undefined) write("node_modules/.package-lock.json", installed);
  const PATH = [join(checkout, "bin"), dirname(process.execPath), "/bin"].join(delimiter);
  const script = join(checkout, "tools/setup", SCRIPT);
  const options = { env: { PATH, ...env }, encoding: "utf8" } as const;
  const args = command ? [join(checkout, "bin/command.cjs"), command] : [script];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, options);
  return { status, installs: stderr.includes("→ npm packages"), stdout, stderr };
}

function expectCommand(name: string): void {
  const target = realpathSync(join(checkout, "node_modules/.bin", name));
  expect(target).toBe(join(checkout, "tools/pulumi/bin", name));
}

test.each([
  ["nothing is installed", undefined, true],
  ["the lock file has changed since the installation", 99, true],
  ["the installation is up to date", 101, false],
])("%s", (_, installed, installs) => {
  expect(run(100, installed)).toMatchObject({ status: 0, installs, stdout: "" });
});

test("tests and reports get all packages, and the other commands only those for the site", () => {
  const findCommand = (installed: number | undefined, command?: string) =>
    /packages: (.+) \(/.exec(run(100, installed, {}, command).stderr)?.[1];
  expect(findCommand(101, "status")).toBeUndefined();
  expect(findCommand(99, "status")).toBe("npm ci --omit=dev");
  expectCommand("pulumi");
  expect(findCommand(101, "report")).toBe("npm install --no-save");
  expect(findCommand(101, "")).toBe("npm install --no-save");
  expect(findCommand(99, "report")).toBe("npm ci");
  mkdirSync(join(checkout, "node_modules/jest"));
  expect(findCommand(99, "status")).toBe("npm ci");
  expect(findCommand(101, "report")).toBeUndefined();
});

test("after a kill while npm adds packages, the next start installs all again", () => {
  writeFileSync(
    join(checkout, "bin/npm"),
    "#!/bin/sh\nmkdir node_modules/jest && kill -9 $PPID\nexit 0\n",
  );
  expect(run(100, 101, {}, "report").status).toBeNull();
  expect(run(100, undefined).stderr).toContain("npm ci (");
});

test("if npm cannot add packages, the other commands keep those that are there", () => {
  expect(run(100, 101, { NPM_EXIT: "1" }, "report").status).toBe(1);
  expect(run(100, undefined)).toMatchObject({ status: 0, installs: false });
});

test("after a kill between npm and the last link, the next start only adds the links", () => {
  symlinkSync("../tools/pulumi", join(checkout, "node_modules/pulumi"));
  expect(run(100, 101)).toMatchObject({ status: 0, installs: false });
  expectCommand("pulumi");
  expectCommand("scaling-lab");
});

test("an old version of Node.js is refused", () => {
  const versions = "Object.defineProperty(process, 'versions', { value: { node: '24.16.0' } })";
  const old = `--import=data:text/javascript,${encodeURIComponent(versions)}`;
  const args = [old, "tools/pulumi/bin/scaling-lab", "version"];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect(stderr).toMatch(/^Node.js 26 or newer is needed/);
  expect(status).toBe(1);
});

test("Node.js for Windows is refused, and the message names WSL", () => {
  const platform = "Object.defineProperty(process, 'platform', { value: 'win32' })";
  const NODE_OPTIONS = `--import=data:text/javascript,${encodeURIComponent(platform)}`;
  const { status, installs, stderr } = run(100, undefined, { NODE_OPTIONS });
  expect({ status, installs }).toEqual({ status: 1, installs: false });
  expect(stderr).toMatch(/^This is Node.js for Windows, .* WSL 2/);
});

test("without npm, the message says so", () => {
  const { status, stderr } = run(100, undefined, { PATH: join(checkout, "tools") });
  expect(status).toBe(1);
  expect(stderr).toContain("npm cannot be started (ENOENT). Install it");
});

test("a failed installation fails the command", () => {
  expect(run(100, undefined, { NPM_EXIT: "3" })).toMatchObject({ status: 1, installs: true });
});

test("if node_modules is a link, nothing is installed, because npm would empty the folder behind it", () => {
  renameSync(join(checkout, "node_modules"), join(checkout, "other"));
  symlinkSync(join(checkout, "other"), join(checkout, "node_modules"));
  const { status, installs, stderr } = run(100, 99);
  expect({ status, installs }).toEqual({ status: 1, installs: false });
  expect(stderr).toContain(`run npm ci in ${checkout}\n`);
});

import { execFile } from "node:child_process";
import fs, { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { lstatSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { listLocks } from "../../../../lib/pulumi/internals/files";
import { keepState } from "../../../../tools/launcher/keepState";
import { leaveFiles, listDesktopFiles } from "../../../support/data/strayFiles";

jest.mock("../../../../tools/setup/paths", () => ({
  ...jest.requireActual<object>("../../../../tools/setup/paths"),
  isPackage: true,
}));

let shop: string;
const inside = (...path: string[]) => join(shop, ".pulumi-state", ...path);
const write = (path: string, text: string) => {
  mkdirSync(join(path, ".."), { recursive: true });
  writeFileSync(path, text);
};
beforeEach(() => {
  shop = join(mkdtempSync(join(tmpdir(), "keep-state-")), "shop");
  process.env.XDG_STATE_HOME = join(shop, "../home");
});
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(join(shop, ".."), { recursive: true });
});

const STACK = ".pulumi/stacks/shop/dev.json";
function expectKept(): void {
  for (const name of readdirSync(inside())) {
    expect([name, lstatSync(inside(name)).isSymbolicLink()]).toEqual([name, true]);
  }
  expect(readFileSync(inside(STACK), "utf8")).toBe("state");
  expect(readFileSync(inside("passphrase"), "utf8")).toBe("secret");
}

test("a new project has its state in a folder that only the user can open", () => {
  const outside = keepState(shop);
  expect(outside).toMatch(/home\/dynamic-scaling-lab\/shop-\w{6}$/);
  expect(statSync(outside).mode & 0o777).toBe(0o700);
  expect(keepState(shop)).toBe(outside);
  write(inside(STACK), "state");
  write(inside("passphrase"), "secret");
  keepState(shop);
  expectKept();
  expect(readFileSync(join(outside, "passphrase"), "utf8")).toBe("secret");
});

test("files that a desktop leaves behind are not locks, and are removed before Pulumi reads them", () => {
  const stacks = inside(".pulumi/stacks/shop");
  const locks = inside(".pulumi/locks/organization/shop/dev");
  write(inside(STACK), "state");
  write(join(stacks, "._stack.json"), "{}");
  for (const folder of [stacks, locks]) leaveFiles(folder, listDesktopFiles("dev.json"));
  expect(listLocks(inside())).toEqual([]);
  keepState(shop);
  expect(readdirSync(stacks).sort()).toEqual(["._stack.json", "dev.json"]);
  expect(readdirSync(locks)).toEqual([]);
});

test("an existing state moves, and nothing is lost if the move is killed at any step", () => {
  const steps = [
    "mkdirSync",
    "mkdtempSync",
    "cpSync",
    "renameSync",
    "symlinkSync",
    "rmSync",
  ] as const;
  for (let last = 0, isDone = false; !isDone; last++) {
    write(inside(STACK), "state");
    write(inside("passphrase"), "secret");
    let step = 0;
    for (const name of steps) {
      const run = fs[name] as (...args: unknown[]) => unknown;
      jest.spyOn(fs, name).mockImplementation(((...args: unknown[]) => {
        if (step++ === last) throw new Error("killed");
        return run(...args);
      }) as never);
    }
    try {
      keepState(shop);
      isDone = true;
    } catch (error) {
      expect((error as Error).message).toBe("killed");
    }
    jest.restoreAllMocks();
    // The next command comes late enough not to wait for a lock that was left.
    const later = Date.now() + 3_600_000;
    jest.spyOn(Date, "now").mockReturnValue(later);
    keepState(shop);
    expectKept();
    rmSync(shop, { recursive: true });
    if (isDone) expect(last).toBeGreaterThan(8);
  }
});

test("commands that start at the same time lose neither the state nor the passphrase", async () => {
  const shops = Array.from({ length: 60 }, (_, i) => join(shop, `../shop${i}`));
  for (shop of shops) {
    write(inside(STACK), "state");
    write(inside("passphrase"), "secret");
  }
  // The processes wait for each other before each project, so that they move it at the same moment.
  const script = `const { mkdirSync, readdirSync } = require("node:fs");
    const asPackage = { ...require("./tools/setup/paths"), isPackage: true };
    require.cache[require.resolve("./tools/setup/paths")].exports = asPackage;
    const { keepState } = require("./tools/launcher/keepState");
    for (const shop of process.argv.slice(1)) {
      mkdirSync(shop + "/arrived/" + process.pid, { recursive: true });
      while (readdirSync(shop + "/arrived").length < 2);
      keepState(shop);
    }`;
  const args = ["--require", "./typescript.cjs", "--eval", script, ...shops];
  const options = { cwd: join(__dirname, "../../../.."), env: process.env, timeout: 60_000 };
  await Promise.all([1, 2].map(() => promisify(execFile)(process.execPath, args, options)));
  for (shop of shops) expectKept();
});

test("the state stays where it is while an update runs", () => {
  write(inside(STACK), "state");
  write(inside(".pulumi/locks/organization/shop/dev/1.json"), "{}");
  expect(keepState(shop)).toBe(inside());
  expect(lstatSync(inside(".pulumi")).isDirectory()).toBe(true);
});

test("if the state is missing, the message says where it is and how to copy it", () => {
  const outside = keepState(shop);
  rmSync(outside, { recursive: true });
  expect(() => keepState(shop)).toThrow(`scp -r MACHINE:${outside} .pulumi-state\n`);
  expect(existsSync(outside)).toBe(false);
});

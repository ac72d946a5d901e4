import { execFile } from "node:child_process";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { withLock } from "../../../../lib/engine/withLock";

let folder: string;
let lock: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "with-lock-"));
  lock = join(folder, "lock");
});
afterEach(() => rmSync(folder, { recursive: true }));

/** No process has this id. */
const DEAD = 2 ** 31 - 1;

/** Simulates another process that holds the lock. */
function leaveLock(pid: number, time: number): void {
  const claim = join(lock, `${pid}-other`);
  mkdirSync(claim, { recursive: true });
  utimesSync(claim, new Date(time), new Date(time));
}

test.each([
  ["a killed process", DEAD, 10_000],
  ["a killed process with this one's id", process.pid, 10_000],
  ["a suspended process", process.ppid, 300_000],
])("the work waits for the lock of %s", (_, pid, limitMs) => {
  const lockedAt = Date.now() - limitMs + 200;
  leaveLock(pid, lockedAt);
  expect(withLock(lock, Date.now)).toBeGreaterThanOrEqual(lockedAt + limitMs);
  expect(readdirSync(folder)).toEqual([]);
});

test("a process that has lost its lock leaves that of its successor", () => {
  withLock(lock, () => {
    rmSync(lock, { recursive: true });
    leaveLock(DEAD, Date.now());
  });
  expect(readdirSync(lock)).toEqual([`${DEAD}-other`]);
});

test("a lock from the future does not hold up the work", () => {
  leaveLock(process.pid, Date.now() + 3_600_000);
  expect(withLock(lock, () => readdirSync(folder))).toEqual(["lock"]);
});

test("processes that find the same stale lock work one after the other", async () => {
  leaveLock(DEAD, Date.now() - 60_000);
  const counter = join(folder, "counter");
  writeFileSync(counter, "0");
  const script = `const fs = require("node:fs");
    const [lock, counter] = process.argv.slice(1);
    const count = () => fs.writeFileSync(counter, String(Number(fs.readFileSync(counter, "utf8")) + 1));
    for (let i = 0; i < 200; i++) require("./lib/engine/withLock.ts").withLock(lock, count);`;
  const args = ["--require", "./typescript.cjs", "--eval", script, lock, counter];
  await Promise.all([1, 2, 3].map(() => promisify(execFile)(process.execPath, args)));
  expect(readFileSync(counter, "utf8")).toBe("600");
});

test("work that fails leaves no lock", () => {
  expect(() => withLock(lock, () => readdirSync(join(folder, "missing")))).toThrow("ENOENT");
  expect(readdirSync(folder)).toEqual([]);
});

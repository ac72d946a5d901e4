import fs, { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, utimesSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { withLock } from "../../../../lib/engine/withLock";

let folder: string;
let lock: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "with-lock-"));
  lock = join(folder, "lock");
});
afterEach(() => rmSync(folder, { recursive: true }));

function leaveLock(time: number): void {
  mkdirSync(lock);
  utimesSync(lock, new Date(time), new Date(time));
}

test("the work waits for the lock of another process, until that lock is 10 s old", () => {
  const lockedAt = Date.now() - 9800;
  leaveLock(lockedAt);
  expect(withLock(lock, Date.now)).toBeGreaterThanOrEqual(lockedAt + 10_000);
  expect(readdirSync(folder)).toEqual([]);
});

test("of two processes that have found the same stale lock, the second one waits", () => {
  leaveLock(Date.now() - 60_000);
  const stale = statSync(lock);
  withLock(lock, () => {
    const stat = jest.spyOn(fs, "statSync").mockReturnValueOnce(stale);
    stat.mockImplementationOnce(() => {
      throw new Error("still waiting");
    });
    try {
      expect(() => withLock(lock, () => "entered")).toThrow("still waiting");
    } finally {
      stat.mockRestore();
    }
  });
});

test("a lock from the future does not hold up the work", () => {
  leaveLock(Date.now() + 3_600_000);
  expect(withLock(lock, () => readdirSync(folder))).toEqual(["lock"]);
});

test("work that fails leaves no lock", () => {
  expect(() => withLock(lock, () => readdirSync(join(folder, "missing")))).toThrow("ENOENT");
  expect(readdirSync(folder)).toEqual([]);
});

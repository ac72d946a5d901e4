import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { removeEmptyLocks, wasInterrupted } from "../../../../tools/stack/lock";

let mockProject: string;
jest.mock("../../../../tools/setup/paths", () => ({
  STATE: ".pulumi-state",
  get project() {
    return mockProject;
  },
}));

let locks: string;
beforeEach(() => {
  mockProject = mkdtempSync(join(tmpdir(), "locks-"));
  locks = join(mockProject, ".pulumi-state/.pulumi/locks/organization/shop/dev");
  mkdirSync(locks, { recursive: true });
  writeFileSync(join(mockProject, "Pulumi.yaml"), "name: shop");
});
afterEach(() => rmSync(mockProject, { recursive: true }));

function writeLock(name: string, text: string, ageSeconds = 0): void {
  const time = Date.now() / 1000 - ageSeconds;
  writeFileSync(join(locks, name), text);
  utimesSync(join(locks, name), time, time);
}

const dead = { hostname: hostname(), pid: spawnSync("true").pid };
const running = { ...dead, pid: process.pid };

test.each([
  ["no lock", false, []],
  ["a dead process", true, [dead]],
  ["a running process", false, [running]],
  ["a running process beside a dead one", false, [dead, running]],
  ["a process on another host", false, [{ ...dead, hostname: "another" }]],
])("%s means an interrupted update: %s", (_, expected, holders) => {
  holders.forEach((holder, i) => writeLock(`${i}.json`, JSON.stringify(holder)));
  expect(wasInterrupted("dev")).toBe(expected);
  expect(wasInterrupted("other")).toBe(false);
});

test("only empty files that are older than 10 s are removed", () => {
  writeLock("empty.json", "", 11);
  writeLock("empty.json.1f.tmp", "", 11);
  writeLock("new.json.1f.tmp", "");
  writeLock("real.json", JSON.stringify(dead), 11);
  removeEmptyLocks();
  expect(readdirSync(locks)).toEqual(["new.json.1f.tmp", "real.json"]);
});

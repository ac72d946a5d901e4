import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "ci-"));
  cpSync(".ci/run", join(folder, ".ci/run"));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** Writes a program whose output ends like that of Jest and npm in a terminal. */
function writeProgram(path: string, passed: number, failed: number, code: number): void {
  const lines = [
    "#!/bin/sh",
    'test -t 0 && test -t 1 && echo "terminal: $*"',
    failed > 0 ? "echo 'Failed test: stops'" : "",
    String.raw`printf 'Time: 7 s\033[?2026l\033[999D\033[K${passed} passed, ${failed} failed\n'`,
    "printf notice",
    `exit ${code}`,
  ];
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), lines.join("\n"), { mode: 0o755 });
}

// .ci/run is for Linux, whose `script` has other options than that of macOS.
const onLinux = process.platform === "linux" ? test : test.skip;

onLinux.each([
  { host: [0, 0], current: [0, 0], status: 0, last: "127 passed, 0 failed" },
  {
    host: [2, 3],
    current: [0, 0],
    status: 3,
    last: "Failed test: stops\nFailed test: stops\nFailed test: stops\n127 passed, 6 failed",
  },
  { host: [0, 0], current: [1, 1], status: 1, last: "Failed test: stops\n127 passed, 1 failed" },
  // The linter has failed.
  { host: [0, 1], current: [0, 0], status: 1, last: "127 passed, 1 failed" },
])(".ci/run tests on both engines in a terminal: %j", ({ host, current, status, last }) => {
  // npm runs three times.
  writeProgram("npm", 40, host[0], host[1]);
  writeProgram("test/current-docker/run", 7, current[0], current[1]);
  const env = { ...process.env, PATH: `${folder}:${process.env.PATH}` };
  const result = spawnSync(join(folder, ".ci/run"), { env, input: "", encoding: "utf8" });
  expect(result.stdout).toMatch(
    /^terminal: test\r\n[^]*terminal: run lint[^]*terminal: run test:e2e [^]*terminal: .* test:unit .* test:e2e /,
  );
  expect(result.stdout).toMatch(new RegExp(`notice\n${last}\n$`));
  expect(result.status).toBe(status);
});

/** How the checks of the course find the cause of a student's mistake. */
import { execSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { extractHandlerOutput } from "../../../workshop/cluster/handlerLog";
import { requireUnixScripts } from "../../../workshop/exercises/lineEndings";

describe("the command in the message about Windows line endings converts only scripts", () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "my cluster-"));
    mkdirSync(join(folder, "app"));
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  test.each([
    ["app/run", "exec node\r\n", "exec node\n"],
    ["render", "#!/bin/sh\ndate\r\n", "#!/bin/sh\ndate\n"],
    ["handler.sh", "date\r\ndate\r\n", "date\ndate\n"],
    ["run.sh~", "#!/bin/sh\r\n", "#!/bin/sh\r\n"],
    ["render.js", "#!/bin/node\r\n", "#!/bin/node\r\n"],
    ["haproxy.cfg", "defaults\r\n", "defaults\r\n"],
  ])("%s", (name, before, after) => {
    writeFileSync(join(folder, name), before);
    try {
      requireUnixScripts(folder);
    } catch (error) {
      execSync((error as Error).message.split("\n")[1]);
    }
    expect(readFileSync(join(folder, name), "utf8")).toBe(after);
    expect(() => requireUnixScripts(folder)).not.toThrow();
  });
});

const ran = (output: string) => `[DEBUG] agent: Event 'member-join' script output: ${output}`;
const FAILED = "[ERR] agent: Error invoking script '/lab/handler.sh': exit status 1";
const OTHER = "[ERR] memberlist: Failed to send ping";

test.each([
  ["no handler", [OTHER], ""],
  ["a failed run", [ran("one\ntwo\n"), OTHER, FAILED, OTHER], `one\ntwo\n${FAILED}`],
  ["a silent failure", [ran(""), FAILED], FAILED],
  ["an error before a successful last command", [ran("render: no"), OTHER], "render: no"],
  ["a failure before a successful run", [ran("cat: no file"), FAILED, ran("")], ""],
])("the handler's output is quoted from the agent's log: %s", (_, entries, expected) => {
  const log = entries.map((entry) => `2026/01/02 03:04:05 ${entry}\n`).join("");
  expect(extractHandlerOutput(log)).toBe(expected);
});

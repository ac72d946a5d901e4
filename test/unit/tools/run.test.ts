import { readArguments } from "../../../tools/cli/command";
import run, { findSuffix } from "../../../tools/run";
import type { LabContainer } from "../../../lib/status/containers";

test.each<[string[], string | undefined, string[]]>([
  [
    ["rails", "db:migrate", "--trace", "--stack", "x"],
    undefined,
    ["rails", "db:migrate", "--trace", "--stack", "x"],
  ],
  [["--stack", "dev", "node", "--version"], "dev", ["node", "--version"]],
  [["--stack=dev", "--", "--odd"], "dev", ["--odd"]],
  [["--stack", "dev"], "dev", []],
])("`run %j` passes the command on as it is", (args, stack, operands) => {
  expect(readArguments(run, args)).toEqual({ values: { stack }, operands });
});

test("an unknown option before the command is refused", () => {
  expect(() => readArguments(run, ["--stak", "dev", "sh"])).toThrow("--stak");
});

test("--service accepts the web service and services that run as nodes, and refuses others", () => {
  const containers = ["ha", "s1", "api.1"].map((name) => ({ name }) as LabContainer);
  const find = (service?: string) => findSuffix({ containers, web: "web" }, service);
  expect([undefined, "web", "api"].map(find)).toEqual(["", "", ".api"]);
  expect(() => find("db")).toThrow("--service: got db, expected web or api");
  expect(findSuffix({ containers: [] })).toBe("");
});

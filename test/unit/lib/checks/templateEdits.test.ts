import { findServerProblem, listTemplateWarnings } from "../../../../lib/checks/templateEdits";
import { LAB } from "../../../support/data/labConfig";
import { renderFor } from "../../../support/data/render";

const check = (lines: string) => findServerProblem(`backend nodes\n${lines}`, ["s1"]);

test.each([
  ["server web-s1 a:1 check", "no server named s1"],
  ["server s1 a:1 check disabled", "use `weight 0`"],
  ["server s1 a:1\ndefault-server check", "lacks the option `check`"],
  ["default-server check\nserver s1 a:1 no-check", "lacks the option `check`"],
])("%j is refused", (lines, problem) => {
  expect(check(lines)).toContain(problem);
});

test.each([
  "default-server check disabled\nserver s1 a:1 enabled weight 0",
  'server s1 a:1 "${OPTIONS[*]}"',
  ".if defined(A)\ndefault-server disabled\n.endif\nserver s1 a:1 check",
])("%j is accepted", (lines) => {
  expect(check(lines)).toBeUndefined();
});

test("a cookie gets a warning only if the built-in one overrides it", () => {
  const warn = (stickySessions: boolean, after: RegExp) =>
    listTemplateWarnings(
      renderFor({ ...LAB, stickySessions }).replace(after, "$&\ncookie MINE insert"),
    );
  expect(warn(true, /^backend nodes/m)).toEqual([
    expect.stringContaining("set stickySessions false"),
  ]);
  expect(warn(false, /^backend nodes/m)).toEqual([]);
  expect(warn(true, /^ +cookie SERVERID .*/m)).toEqual([]);
});

test("a renamed frontend gets a warning", () => {
  expect(listTemplateWarnings("frontend web")).toEqual([expect.stringContaining("localnodes")]);
});

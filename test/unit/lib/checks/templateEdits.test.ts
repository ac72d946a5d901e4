import { findServerProblem } from "../../../../lib/checks/templateEdits";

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

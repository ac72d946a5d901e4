import { findEarlyUseServer, findServerProblem } from "../../../../lib/checks/templateEdits";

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

test("a use-server is refused only above those of a rollout", () => {
  const own = "use-server s1 if { path_beg /admin }";
  const builtIn = "use-server %[var(txn.last_resort)] if a\nuse-server %[var(txn.successor)] if b";
  const find = (...lines: string[]) => findEarlyUseServer(["backend nodes", ...lines].join("\n"));
  expect(find(own, builtIn)).toContain("`use-server s1` in `backend nodes` comes before");
  expect(find(builtIn, own, "backend api", own)).toBeUndefined();
});

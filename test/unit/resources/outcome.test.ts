import { formatOutcome, type Serving } from "../../../resources/outcome";
import { WITH_ERRORS } from "../../../rollout/inputs";

const BEFORE: Serving = { nodes: { s1: "a", s2: "b" }, balancer: "h" };

test.each<[Partial<Serving>, string]>([
  [{}, "Done: replaced no node. All nodes are healthy."],
  [{ secrets: "new" }, "Done: reloaded HAProxy. All nodes are healthy."],
  [{ isReapplied: true }, "Done: applied haproxy.cfg again. All nodes are healthy."],
  [{ nodes: { s1: "a" } }, "Done: removed s2. The node is healthy."],
  [
    { nodes: { s10: "e", s1: "c", s2: "b", s3: "d" }, balancer: "i" },
    "Done: added s3 and s10; replaced the balancer and s1. All nodes are healthy.",
  ],
])("the verdict after %j", (change, verdict) => {
  expect(formatOutcome(BEFORE, { ...BEFORE, ...change })).toBe(verdict);
});

test("the verdict of a first deployment names a service that it has replaced", () => {
  expect(formatOutcome(undefined, BEFORE)).toBe("Done. All nodes are healthy.");
  expect(formatOutcome(undefined, BEFORE, ["replaced the service redis"])).toBe(
    "Done: replaced the service redis. All nodes are healthy.",
  );
});

test("errors in the canary check are in the last line, and only in the verdict of their release", () => {
  const next = { ...BEFORE, steps: [`a${WITH_ERRORS}`, null] };
  expect(formatOutcome(BEFORE, next, [], ["A caveat."])).toMatch(/caveat\.\nBut .* rollback$/);
  expect(formatOutcome(next, next)).not.toContain("rollback");
});

test("the verdict names the reload for a new option of the servers, and none for a node with that option", () => {
  const serving = (names: string[], options: string): Serving => ({
    nodes: Object.fromEntries(names.map((name) => [name, name])),
    text: `backend nodes\n${names.map((name) => `  server ${name} 10.0.0.1:80 ${options}\n`).join("")}`,
  });
  const tuned = "maxconn 10 guid a check";
  expect(formatOutcome(serving(["s1"], "guid a"), serving(["s1"], "guid a maxconn 10"))).toContain(
    "Done: reloaded HAProxy.",
  );
  expect(formatOutcome(serving(["s1"], tuned), serving(["s1", "s2"], tuned))).toContain(
    "Done: added s2.",
  );
});

test.each([
  ["spare1", false],
  ["s3", false],
  ["sorry", true],
])("the removal of the server %s, which a refresh has found, is a reload: %s", (name, isReload) => {
  const text = "backend nodes\n  server s1 10.0.0.1:80 check\n";
  const refreshed = { ...BEFORE, text: `${text}  server ${name} 10.0.0.2:80 check\n` };
  expect(formatOutcome(refreshed, { ...BEFORE, text }).includes("reloaded")).toBe(isReload);
});

test("a server that the template adds is a reload, even with a name like a node's", () => {
  const text = "backend nodes\n  server s1 10.0.0.1:80 check\n";
  const edited = { ...BEFORE, text: `${text}  server s9 10.0.0.9:80 check\n` };
  expect(formatOutcome({ ...BEFORE, text }, edited)).toContain("reloaded HAProxy");
});

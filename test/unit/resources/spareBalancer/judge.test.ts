import type { ServerStatus } from "../../../../lib/haproxy/serverStatus";
import { buildDeclaration } from "../../../../lib/plan/declaration";
import { planTopology } from "../../../../lib/plan/planTopology";
import { serversOf } from "../../../../lib/plan/topology";
import { NodeJudge } from "../../../../resources/spareBalancer/judge";
import { LAB } from "../../../support/data/labConfig";

const topology = planTopology(LAB);
const declaration = buildDeclaration(topology, serversOf(topology));

/** @param states of s1, s2 and so on, such as `UP L7OK` */
const servers = (states: string[]) =>
  states.map((state, i) => {
    const [, status, check] = /(.*) (\w+)/.exec(state)!;
    return { name: `s${i + 1}`, status, check, checkStatus: "404" } as ServerStatus;
  });

const UP = "UP L7OK";
const DOWN = "DOWN L7STS";
const SLOW = "DOWN L7TOUT";

type Observation = [seconds: number, spare: string[], running: string[]];

test.each<[string, string, ...Observation[]]>([
  ["all nodes pass", "passed", [0, [UP, UP], [UP, UP]]],
  ["a node is not checked yet", "waiting", [0, [UP, "UP INI"], [UP, UP]]],
  ["a node is down in both", "passed", [0, [UP, DOWN], [UP, DOWN]]],
  ["a node is being added", "passed", [0, [UP, DOWN], [UP]]],
  ["a manually added node is missing", "passed", [0, [UP, UP], [UP, UP, UP]]],
  ["a node serves without its check", "waiting", [0, [UP, DOWN], [UP, "no check INI"]]],
  ["busy nodes pass in turn", "passed", [0, [UP, DOWN], [UP, UP]], [1, [DOWN, UP], [UP, UP]]],
  ["a node fails for 2 s", "waiting", [0, [DOWN], [UP]], [2, [DOWN], [UP]]],
  ["a node fails for 4 s", "failed", [0, [DOWN], [UP]], [4, [DOWN], [UP]]],
  ["a check times out for 4 s", "waiting", [0, [SLOW], [UP]], [4, [SLOW], [UP]]],
  ["the check has just blocked the only node", "waiting", [0, [SLOW], [UP]], [4, [SLOW], [SLOW]]],
  ["the only node stays down in both", "failed", [0, [SLOW], [UP]], [9, [SLOW], [SLOW]]],
  ["the only node hung before", "passed", [0, [SLOW], [SLOW]]],
  ["one of two nodes hangs", "passed", [0, [UP, SLOW], [UP, UP]], [9, [UP, SLOW], [UP, SLOW]]],
  ["a check keeps timing out", "failed", [0, [SLOW], [UP]], [9, [SLOW], [UP]]],
  [
    "it also times out in the running balancer",
    "waiting",
    [0, [SLOW], [UP]],
    [5, [SLOW], ["UP 1/2 L7TOUT"]],
    [9, [SLOW], [UP]],
  ],
  ["a node has just returned", "waiting", [0, [DOWN, DOWN], [UP, DOWN]], [9, [UP, DOWN], [UP, UP]]],
])("if %s, the verdict is %s", (_case, expected, ...observations) => {
  const nodes = new NodeJudge(declaration);
  const verdicts = observations.map(([seconds, spare, running]) =>
    nodes.judge(servers(spare), servers(running), 1000 * seconds),
  );
  expect(verdicts.at(-1)).toBe(expected);
});

test("the cause names the path that the template requests", () => {
  const template = declaration.template.replace("{{health.path}}", "/healthz");
  const nodes = new NodeJudge({ ...declaration, template });
  nodes.judge(servers([UP, DOWN]), servers([UP, UP]), 0);
  expect(nodes.explain()).toBe(
    "s2 serves now, but fails the health check there:\n  s2: GET /healthz returned 404 [L7STS]",
  );
});

test("the cause has the HTTP status even if the verdict comes during the next check", () => {
  const nodes = new NodeJudge(declaration);
  const [failed] = servers([DOWN]);
  nodes.judge([failed], servers([UP]), 0);
  nodes.judge([{ ...failed, checkStatus: "0" }], servers([UP]), 4000);
  expect(nodes.explain()).toContain("returned 404");
});

test.each([
  ["L4CON", "Connection refused", "refused the connection"],
  ["L6RSP", "", "s1: SSL handshake failure"],
])("the cause of %s has a message even during the next check", (check, checkDetail, cause) => {
  const nodes = new NodeJudge(declaration);
  const [failed] = servers([`DOWN ${check}`]);
  nodes.judge([{ ...failed, checkDetail }], servers([UP]), 0);
  nodes.judge([{ ...failed, checkDetail: "" }], servers([UP]), 4000);
  expect(nodes.explain()).toContain(cause);
});

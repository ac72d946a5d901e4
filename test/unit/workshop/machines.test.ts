import { spawnSync } from "node:child_process";
import { chooseHostEngine, findSwarmState, parseMachinesAction } from "../../../workshop/machines";

test.each([
  ["", "list 3"],
  ["list", "list 3"],
  ["down", "down 3"],
  ["up", "up 3"],
  ["1", "up 1"],
  ["7", "up 7"],
  ["kill 2", "kill 2"],
  ["start 2", "start 2"],
])("npx scaling-lab machines %s", (line, action) => {
  expect(parseMachinesAction(line.split(" ").filter(Boolean)).join(" ")).toBe(action);
});

test.each(["0", "8", "12", "-1"])("the number %s is refused", (text) => {
  const allowed = /^got "(kill )?-?\d+", expected one of: .*; N is a number from 1 to 7$/;
  expect(() => parseMachinesAction([text])).toThrow(allowed);
  expect(() => parseMachinesAction(["kill", text])).toThrow(allowed);
});

test.each(["stop", "stop 2", "kill", "start", "kill 2 3", "3 4", "list 2", "up 3", "down now"])(
  "npx scaling-lab machines %s names what is allowed",
  (line) => {
    expect(() => parseMachinesAction(line.split(" "))).toThrow(
      "expected one of: N, up, kill N, start N,",
    );
  },
);

test("a wrong argument changes nothing, and the exit code is 2", () => {
  const script = ["tools/pulumi/bin/scaling-lab", "machines", "8"];
  const { stderr, status } = spawnSync(process.execPath, script, { encoding: "utf8" });
  expect(stderr).toContain('got "8", expected one of: N, up, ');
  expect(status).toBe(2);
});

test("the machines run on this host's engine, even if DOCKER_HOST is one of the machines", () => {
  const env = { DOCKER_CONFIG: "/nowhere", DOCKER_HOST: "unix:///run/other.sock" };
  expect(chooseHostEngine(env)).toBe("unix:///run/other.sock");
  const machine = { ...env, DOCKER_HOST: "tcp://127.0.0.1:21000" };
  expect(chooseHostEngine(machine)).toBe("unix:///var/run/docker.sock");
});

test("a recreated machine has the state of its newest node, in whichever order the Swarm lists them", () => {
  const Description = { Hostname: "machine3" };
  const nodes = [
    { Description, CreatedAt: "2026-01-01T10:00:00Z", Status: { State: "down" } },
    { Description, CreatedAt: "2026-01-01T10:05:00Z", Status: { State: "ready" } },
  ];
  expect(findSwarmState(nodes, "machine3")).toBe("ready");
  expect(findSwarmState(nodes.toReversed(), "machine3")).toBe("ready");
});

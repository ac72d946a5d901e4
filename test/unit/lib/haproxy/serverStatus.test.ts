import {
  isDown,
  isDraining,
  isInMaintenance,
  isInRotation,
  isManuallyDisabled,
  isServing,
  isSetToMaintenance,
  isSteady,
  isUnresolved,
  isUp,
  type ServerStatus,
} from "../../../../lib/haproxy/serverStatus";

const up: ServerStatus = {
  name: "s11",
  address: "10.20.30.252",
  port: 3000,
  status: "UP",
  check: "L7OK",
  checking: false,
  unchangedFor: 0,
};

test.each<[string, ServerStatus | undefined, boolean]>([
  ["UP and checked", { ...up, checking: true }, true],
  ["failing its checks", { ...up, status: "UP 1/2" }, false],
  ["not checked yet", { ...up, check: "INI" }, false],
  ["DOWN", { ...up, status: "DOWN" }, false],
  ["in maintenance", { ...up, status: "MAINT" }, false],
  ["not in HAProxy", undefined, false],
])("whether a node serves: %s", (_, server, expected) => {
  expect(isServing(server)).toBe(expected);
});

const PREDICATES = {
  isUp,
  isServing,
  isSteady,
  isInRotation,
  isDown,
  isDraining,
  isInMaintenance,
  isSetToMaintenance,
  isUnresolved,
  isManuallyDisabled,
};

test.each<[string, (keyof typeof PREDICATES)[]]>([
  ["UP", ["isUp", "isServing", "isSteady", "isInRotation"]],
  ["UP 1/3", ["isUp", "isInRotation"]],
  ["no check", ["isSteady", "isInRotation"]],
  ["DOWN", ["isDown"]],
  ["DOWN 1/2", ["isDown"]],
  ["DOWN (agent)", ["isDown"]],
  ["DRAIN", ["isDraining", "isManuallyDisabled"]],
  ["DRAIN 1/3", ["isDraining"]],
  ["DRAIN (agent)", ["isDraining"]],
  ["MAINT", ["isInMaintenance", "isSetToMaintenance", "isManuallyDisabled"]],
  ["MAINT (resolution)", ["isInMaintenance", "isUnresolved"]],
  ["MAINT (via nodes/s1)", ["isInMaintenance"]],
  ["NOLB", []],
  ["NOLB 1/3", []],
])("the status %s after a passed check means %j", (status, expected) => {
  const matching = Object.entries(PREDICATES).filter(([, applies]) => applies({ ...up, status }));
  expect(matching.map(([name]) => name)).toEqual(expected);
});

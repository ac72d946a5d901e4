import { composeStarter } from "../../../hosting/resources/starter";
import { defineRollingStep, spareNodes } from "../../../rollout/provider";
import { UNKNOWN, type Context } from "../../../plugins/resourceType";

const rollingStep = defineRollingStep(composeStarter);
const context = {} as Context;
const versions = { s1: "a", s2: "b" };
const old = {
  balancer: "ha",
  versions,
  __labId: "1f",
  __existing: ["s1", "s2"],
  __arrived: [],
  __containers: {},
  __health: { path: "/", status: "200" },
  __appPort: 3000,
  __drainTimeout: 60,
};

test.each([
  ["no change", versions, []],
  ["a new node", { ...versions, s3: "c" }, []],
  ["one node less", { s1: "a" }, []],
  ["another version", { s1: "x", s2: "b" }, ["s1"]],
  ["versions that the preview does not know yet", { s1: UNKNOWN, s2: UNKNOWN }, ["s1", "s2"]],
  ["another version and a new node", { s1: "x", s2: "b", s3: "c" }, ["s1"]],
])("%s: the step changes only for replaced nodes", (_what, versions, replaced) => {
  const changes = replaced.map((name) => [`versions.${name}`, "update"]);
  expect(rollingStep.diff!(old, { ...old, versions })).toEqual(Object.fromEntries(changes));
});

test.each([
  ["some nodes", versions, true],
  ["no nodes", {}, false],
])(
  "whether the preview of a new image changes the step of a group with %s",
  (_what, versions, changes) => {
    const news = { ...old, versions: UNKNOWN as unknown as typeof versions };
    const diff = rollingStep.diff!({ ...old, versions }, news);
    expect(diff).toEqual(changes ? { versions: "update" } : {});
  },
);

test("a preview names the spare nodes, and says why there are too few", () => {
  const log = jest.fn();
  const spare = {
    name: "spare1",
    address: "10.0.0.9",
    hasAgent: false,
    container: { name: "x-spare1" },
  };
  const __spares = { nodes: [spare], warning: "up to 1 of 2 nodes are missing" };
  const news = { ...old, versions: { s1: "x" }, __spares };
  rollingStep.begin!({ ...news, versions }, { ...context, log }, { ...old, done: "" });
  expect(log).not.toHaveBeenCalled();
  rollingStep.begin!(news, { ...context, log }, { ...old, done: "" });
  expect(log).toHaveBeenCalledWith("info", expect.stringMatching(/^starts spare1 /));
  expect(log).toHaveBeenCalledWith("warning", __spares.warning);
});

test.each([
  ["no step", [], ["a"], false],
  ["a step", [], ["b"], true],
  ["an update that was interrupted", ["spare1"], ["a"], true],
])("after %s, the spare nodes are removed if there are any", (_what, left, steps, changes) => {
  const olds = { ...old, left: [], __steps: ["a"] };
  const diff = spareNodes.diff!(olds, { ...olds, left, __steps: steps });
  expect(Object.keys(diff).length > 0).toBe(changes);
});

test("with a state from before a route, the nodes of its service count as replaced", () => {
  const news = { ...old, versions: { "api.1": "a" }, unrecorded: ["api.1"] };
  expect(rollingStep.diff!({ ...old, versions: {} }, news)).toEqual({ unrecorded: "add" });
});

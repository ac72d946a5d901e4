import { composeStarter } from "../../../../hosting/resources/starter";
import { defineRollingStep, defineSpareNodes } from "../../../../rollout/resources/steps";
import { WaitingStages } from "../../../../rollout/resources/waitingStages";
import { diffTriggers } from "../../../../lib/provider/diff";
import { UNKNOWN } from "../../../../lib/provider/resourceType";

const stages = new WaitingStages();
const rollingStep = defineRollingStep(stages, composeStarter);
const spareNodes = defineSpareNodes(stages);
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

test.each([
  ["no step", [], ["a"], false],
  ["a step", [], ["b"], true],
  ["scaling, which adds idle steps", [], ["a", "", UNKNOWN], false],
  ["a new step that has work", [], ["a", "b"], true],
  ["an update that was interrupted", ["spare1"], ["a"], true],
])(
  "after %s, the spare nodes are removed if there are any",
  async (_what, left, steps, changes) => {
    const olds = { ...old, left: [], __steps: ["a"] };
    const news = { ...olds, left, __steps: steps };
    const diff = { ...(await spareNodes.diff!(olds, news)), ...diffTriggers(spareNodes, news) };
    expect(Object.keys(diff).length > 0).toBe(changes);
  },
);

test("with a state from before a route, the nodes of its service count as replaced", () => {
  const news = { ...old, versions: { "api.1": "a" }, unrecorded: ["api.1"] };
  expect(diffTriggers(rollingStep, news)).toEqual({ unrecorded: "add" });
});

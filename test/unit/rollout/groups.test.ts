import { chooseGroupCount, planGroups, splitIntoGroups } from "../../../rollout/groups";

test("s1 and s3 are replaced first; while s2 and s4 are replaced, they serve", () => {
  expect(planGroups(["s1", "s2", "s3", "s4"], 2)).toEqual([
    { name: "group1", isFirst: true, toVerify: [], nodes: ["s1", "s3"] },
    { name: "group2", isFirst: false, toVerify: ["s1", "s3"], nodes: ["s2", "s4"] },
  ]);
});

test.each([
  [[1, 2], 4, [[1], [2], [], []]],
  [[1, 2, 3, 4, 5, 6], 4, [[1, 5], [2, 6], [3], [4]]],
  [[1, 2, 3, 4, 5, 6, 7], 4, [[1, 5], [2, 6], [3, 7], [4]]],
  [[1, 2, 3], 1, [[1, 2, 3]]],
  [[], 2, [[], []]],
  [[1, 2, 3, 4], 0, [[1, 2, 3, 4]]],
  [[1, 2, 3, 4, 5], 0, [[1, 5], [2], [3], [4]]],
])("%j in %i groups: one more node does not move the other nodes", (nodes, groups, split) => {
  expect(splitIntoGroups(nodes, groups)).toEqual(split);
});

test.each([
  { rollingSteps: 0, order: "stop-first", groups: 1 },
  { rollingSteps: 4, order: "stop-first", groups: 4 },
  { rollingSteps: 0, order: "start-first", groups: 4 },
  { rollingSteps: 0, order: undefined, groups: 4 },
  { rollingSteps: 2, order: undefined, groups: 2 },
])(
  "five nodes with rollingSteps $rollingSteps and the order $order have $groups groups",
  ({ groups, order, rollingSteps }) => {
    const nodes = [1, 2, 3, 4, 5];
    expect(splitIntoGroups(nodes, chooseGroupCount(rollingSteps, order))).toHaveLength(groups);
  },
);

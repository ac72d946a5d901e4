import { parseOperation, type Operation } from "../../../../images/ha/src/operations";
import type { RollRequest } from "../../../../lib/haproxy/protocol/control";
import { toNode } from "../../../support/mocks/fakeSite";

const nodes = [toNode("spare1")];
const EMPTY: RollRequest = {
  do: "roll",
  arrived: [],
  leaving: [],
  health: { path: "/", status: "200" },
  deadlineMs: 65_000,
  readyMs: 60_000,
};

test.each<[string, Partial<RollRequest>, Operation]>([
  ["arrived nodes", { arrived: nodes }, { kind: "admit", nodes }],
  [
    "a new version without a comparison",
    { arrived: nodes, replaces: ["s1"], compareSeconds: 0 },
    { kind: "canary", nodes, replaces: ["s1"], seconds: 0 },
  ],
  [
    "leaving nodes",
    { leaving: ["s1"], successors: ["s2"], watched: ["s3"] },
    { kind: "drain", leaving: ["s1"], successors: ["s2"], watched: ["s3"] },
  ],
])("the operation of a request with %s", (_, fields, operation) => {
  expect(parseOperation({ ...EMPTY, ...fields })).toEqual(operation);
});

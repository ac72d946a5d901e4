import { toDiffResponse, type Changes } from "../../../../lib/provider/protocol";

test.each<[string, Changes, string[], string[]]>([
  ["no change", {}, [], []],
  ["a digest", { "versions.s1": "update" }, ["action"], ["versions", "action"]],
  ["a hidden input", { __steps: "update" }, ["action"], ["action"]],
  [
    "a digest and a text",
    { "versions.s1": "update", text: "update" },
    ["text"],
    ["versions", "text"],
  ],
])("a preview of %s shows no digest and no empty update", (_what, changes, shown, listed) => {
  const response = toDiffResponse(changes, ["versions"]);
  expect([...response.getDetaileddiffMap().keys()]).toEqual(shown);
  expect(response.getDiffsList()).toEqual(listed);
});

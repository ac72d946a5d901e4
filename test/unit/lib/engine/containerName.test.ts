import { nameOf } from "../../../../lib/engine/containerName";

test.each([
  ["s1", ["/s1"]],
  ["s1", ["/proxy/backend", "/s1"]],
  ["1f0a", []],
])("the name of a container is %s, if the engine lists %j", (name, Names) => {
  expect(nameOf({ Id: "1f0a", Names })).toBe(name);
});

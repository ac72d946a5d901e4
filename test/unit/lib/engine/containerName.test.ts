import { findNameBeforeParking, nameOf, prefixOf } from "../../../../lib/engine/containerName";

test.each([
  ["s1", ["/s1"]],
  ["s1", ["/proxy/backend", "/s1"]],
  ["1f0a", []],
])("the name of a container is %s, if the engine lists %j", (name, Names) => {
  expect(nameOf({ Id: "1f0a", Names })).toBe(name);
});

test.each([
  ["heig", "heig", ""],
  ["shop-heig", "heig", "shop-"],
  ["ha-ha", "ha", "ha-"],
])("%s is the name %s with the prefix %j", (nameOnEngine, nameInSite, prefix) => {
  expect(prefixOf(nameOnEngine, nameInSite)).toBe(prefix);
});

test("only a parked container has a name from before", () => {
  expect(findNameBeforeParking("s1-previous")).toBe("s1");
  expect(findNameBeforeParking("s1")).toBeUndefined();
});

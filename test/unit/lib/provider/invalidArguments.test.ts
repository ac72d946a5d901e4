/** What the official Docker provider refuses when it creates a container. */
import { findInvalidArgument } from "../../../../lib/provider/containers/container";
import type { Inputs } from "../../../../lib/provider/containers/properties";

const networksAdvanced = [{ name: "heig" }];
const file = "/etc/blocked.lst";

test.each<[Partial<Inputs>, string]>([
  [{ uploads: [{ file, content: "" }] }, `no content for ${file}`],
  [{ uploads: [{ file }] }, 'source: "/dev/null"'],
  [{ uploads: [{ file, content: "hush", source: "a" }] }, `several values for ${file}`],
  [{ networkMode: "none", networksAdvanced }, 'got "none"'],
  [{ networkMode: "host", networksAdvanced }, "also joins the network heig"],
])("%j is refused", (args, reason) => {
  const problem = findInvalidArgument({ image: "a", ...args });
  expect(problem).toContain(reason);
  expect(problem).not.toContain("hush");
});

test.each<Partial<Inputs>>([
  { uploads: [{ file, source: "/dev/null" }] },
  { uploads: [{ file, content: "", contentBase64: "YQ==" }] },
  { networkMode: "none" },
  { networkMode: "host", networksAdvanced: [] },
  { networkMode: "bridge", networksAdvanced },
])("%j is accepted", (args) => {
  expect(findInvalidArgument({ image: "a", ...args })).toBeUndefined();
});

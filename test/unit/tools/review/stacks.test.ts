import { planStacks, type StackFacts } from "../../../../tools/review/stacks";

const BOTH = { base: ["dev", "server"], head: ["dev", "server"], changed: ["app.py"] };

test.each<[string, Partial<StackFacts>, Record<string, string>]>([
  ["a file of the application", {}, { dev: "existing", server: "existing" }],
  [
    "one stack's file",
    { changed: ["Pulumi.server.yaml"] },
    { dev: "untouched", server: "existing" },
  ],
  [
    "a stack file of another project",
    { changed: ["../blog/Pulumi.server.yaml"] },
    { dev: "existing", server: "existing" },
  ],
  ["--stack", { requested: ["acme/shop/server"] }, { server: "existing" }],
  [
    "a renamed stack",
    { head: ["dev", "live"] },
    { dev: "existing", live: "new", server: "removed" },
  ],
  ["a project without stack files", { base: [], head: [] }, { dev: "existing" }],
])("the stacks for %s", (_what, facts, expected) => {
  const planned = planStacks({ ...BOTH, ...facts });
  expect(Object.fromEntries(planned.map(({ name, kind }) => [name, kind]))).toEqual(expected);
});

test("an unknown stack is refused", () => {
  expect(() => planStacks({ ...BOTH, requested: ["prod"] })).toThrow(
    '--stack: got "prod", expected a stack whose file is in git: dev, server',
  );
});

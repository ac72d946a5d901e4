import * as pulumi from "@pulumi/pulumi";
import { LabResource } from "../../../../lib/site/labResource";

interface Inputs {
  name: string;
  ports: { internal: number }[];
  note?: string;
}

const MOCKS: pulumi.runtime.Mocks = {
  newResource: ({ name, inputs }) => ({ id: name, state: { ...inputs, done: "yes" } as object }),
  call: () => ({}),
};

beforeEach(() => pulumi.runtime.setMocks(MOCKS));
afterEach(() => pulumi.runtime.disconnect());

class Example extends LabResource<Inputs> {
  declare readonly done: pulumi.Output<string>;
}

test("any part of the inputs may be an output, and a listed output becomes a property", async () => {
  const inputs = { name: pulumi.output("a"), ports: [{ internal: pulumi.output(80) }] };
  const { done } = new Example("Example", "example", inputs, { outputs: ["done"] });
  expect(await new Promise((resolve) => done.apply(resolve))).toBe("yes");
});

// The type check of `npm test` fails if one of these lines compiles.
test("wrong inputs do not compile", () => {
  // @ts-expect-error: `ports` is missing
  new Example("Example", "missing", { name: "a" }, {});
  // @ts-expect-error: the port is not a number
  new Example("Example", "wrong", { name: "a", ports: [{ internal: pulumi.output("80") }] }, {});
  // @ts-expect-error: `note` is misspelled
  new Example("Example", "unknown", { name: "a", ports: [], notes: "" }, {});
  // @ts-expect-error: the input type is not named
  new LabResource("Example", "untyped", { name: "a" }, {});
});

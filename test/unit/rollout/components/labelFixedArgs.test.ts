import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { ARGUMENTS_LABEL } from "../../../../lib/engine/labels";
import { labelFixedArgs } from "../../../../rollout/components/labelFixedArgs";

type Edit = Partial<docker.ContainerArgs>;

const OWN = { label: "a", value: "b" };
const ARGS = { image: "webapp", labels: [OWN], memory: 128 };
const LABELLED = [
  OWN,
  { label: ARGUMENTS_LABEL, value: expect.stringMatching(/^\w{12}$/) as string },
];

const readLabels = (edit: Edit) =>
  new Promise((resolve) =>
    pulumi.output(labelFixedArgs({ ...ARGS, ...edit }).labels).apply(resolve),
  );

test("an unedited node keeps its arguments", () => {
  expect(labelFixedArgs(ARGS)).toBe(ARGS);
});

test.each<[string, unknown, unknown]>([
  ["healthcheck", { tests: ["CMD", "true"] }, { tests: ["CMD", "true"], interval: "5s" }],
  ["init", true, false],
  ["tmpfs", { "/scratch": "" }, { "/scratch": "size=1m" }],
  ["cpuPeriod", 100_000, 50_000],
  ["cpuQuota", 100_000, 50_000],
])("the label follows the value of %s, also in an output", async (name, value, other) => {
  const labels = await readLabels({ [name]: value });
  expect(labels).toEqual(LABELLED);
  expect(await readLabels({ [name]: pulumi.output(value) })).toEqual(labels);
  expect(await readLabels({ [name]: other })).not.toEqual(labels);
});

test("labels in an output stay", async () => {
  expect(await readLabels({ init: true, labels: pulumi.output([OWN]) })).toEqual(LABELLED);
});

import { setImmediate } from "node:timers/promises";
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { planTopology } from "../../../../lib/plan/planTopology";
import { checkNodeArgs } from "../../../../rollout/components/checkNodeArgs";
import { LAB } from "../../../support/data/labConfig";

jest.mock("@pulumi/pulumi", () => ({
  ...jest.requireActual<typeof pulumi>("@pulumi/pulumi"),
  log: { warn: jest.fn() },
}));

/** Edits the second node. @returns what the warnings name */
async function check(added: Partial<docker.ContainerArgs>) {
  const warn = jest.mocked(pulumi.log.warn).mockClear();
  // The preview of a new version does not know the image.
  const image = pulumi.output(pulumi.unknown) as unknown as pulumi.Output<string>;
  checkNodeArgs(
    planTopology(LAB).nodes,
    ({ containerName, name, ports }) => ({
      name: containerName,
      image,
      ports,
      ...(name === "s2" && added),
    }),
    {} as pulumi.Resource,
  );
  await setImmediate();
  return warn.mock.calls.map(([text]) => /cannot get (.*), so/.exec(text)![1]);
}

test.each<[string, Partial<docker.ContainerArgs>, string[]]>([
  ["the lab's own ports", {}, []],
  ["a volume", { volumes: [{ volumeName: "a", containerPath: "/a" }], mounts: undefined }, []],
  ["a port that Docker chooses", { ports: [{ internal: 9229 }] }, []],
  ["a host port", { ports: [{ internal: 9229, external: 9229 }] }, ["ports with `external`"]],
  ["labels in an output", { labels: pulumi.output([{ label: "a", value: "b" }]) }, []],
])("what spare nodes do not get of %s is named", async (_case, added, named) => {
  expect(await check(added)).toEqual(named);
});

test.each<[RegExp, Partial<docker.ContainerArgs>]>([
  [/name of s2 must stay .*namePrefix/, { name: "web" }],
  [/cannot get gpus;/, { gpus: pulumi.secret("all") }],
  [
    /cannot get networksAdvanced\[0\].driverOpts;/,
    { networksAdvanced: [{ name: "a", driverOpts: ["a=b"] }] },
  ],
])("a rollout that cannot work is refused with %s", async (message, added) => {
  await expect(check(added)).rejects.toThrow(message);
});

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
  [
    "the port of s1 with another protocol or address",
    {
      ports: [
        { internal: 1, external: 8100, protocol: "udp" },
        { internal: 1, external: 8100, ip: "127.0.0.9" },
      ],
    },
    ["ports with `external`"],
  ],
  ["memory without a swap limit", { memory: 1024, memorySwap: -1 }, []],
  ["memory with as much swap", { memory: 1024, memorySwap: 1024 }, []],
  ["labels in an output", { labels: pulumi.output([{ label: "a", value: "b" }]) }, []],
])("what spare nodes do not get of %s is named", async (_case, added, named) => {
  expect(await check(added)).toEqual(named);
});

test.each<[RegExp, Partial<docker.ContainerArgs>]>([
  [/name of s2 must stay .*namePrefix/, { name: "web" }],
  [
    /s1 and s2 both publish the host port 0.0.0.0:8100\/tcp/,
    { ports: [{ internal: 1, external: 8100 }] },
  ],
  [/s2 has `memory: 1024`.* 512;.*nodeMemory 1024/, { memory: 1024, memorySwap: 512 }],
  [/cannot get gpus;/, { gpus: pulumi.secret("all") }],
  [
    /cannot get networksAdvanced\[0\].driverOpts;/,
    { networksAdvanced: [{ name: "a", driverOpts: ["a=b"] }] },
  ],
])("a rollout that cannot work is refused with %s", async (message, added) => {
  await expect(check(added)).rejects.toThrow(message);
});

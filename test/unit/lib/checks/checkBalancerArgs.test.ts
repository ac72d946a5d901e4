import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { checkBalancerArgs } from "../../../../lib/checks/checkBalancerArgs";
import { planTopology } from "../../../../lib/plan/planTopology";
import { LAB } from "../../../support/data/labConfig";

jest.mock("@pulumi/pulumi", () => ({
  ...jest.requireActual<typeof pulumi>("@pulumi/pulumi"),
  log: { warn: jest.fn() },
}));

const { balancer } = planTopology(LAB);
const ADDED = { internal: 8000, external: 8000 };

/** @returns the warnings */
function check(ports: docker.ContainerArgs["ports"], plan = balancer): string[] {
  const warn = jest.mocked(pulumi.log.warn).mockClear();
  checkBalancerArgs(plan, { name: "ha", image: "ha", ports }, {} as pulumi.Resource);
  return warn.mock.calls.map(([text]) => text);
}

test("added ports pass, also from another resource, and on a site behind the shared proxy", () => {
  expect(check([...balancer.ports, ADDED])).toEqual([]);
  expect(check([...balancer.ports, { ...ADDED, external: 8080, protocol: "udp" }])).toEqual([]);
  expect(check(pulumi.output([ADDED]))).toEqual([]);
  expect(check([], { ...balancer, ports: [] })).toEqual([]);
});

test("a host port that is published twice is refused", () => {
  expect(() => check([...balancer.ports, { ...ADDED, external: 8080 }])).toThrow(
    "ha publishes the host port 0.0.0.0:8080/tcp twice",
  );
});

test("ports without the site's own get a warning", () => {
  expect(check([ADDED])).toEqual([expect.stringContaining("open the site at port 8080")]);
});

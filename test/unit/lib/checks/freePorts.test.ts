import { readdirSync, readFileSync } from "node:fs";
import type Docker from "dockerode";
import { findFreeSubnet, searchOffsetOf } from "../../../../lib/checks/freePorts";

test("concurrent end-to-end tests start their search for ports and subnets at different offsets", () => {
  const files = readdirSync("test/e2e").filter((name) => /^\w+\.test\.ts$/.test(name));
  const texts = files.map((file) => readFileSync(`test/e2e/${file}`, "utf8"));
  // Some files need no ports, or let `init` choose them.
  const stackName = /(?:LabCheckout\.create\(|findFreePortRange\(|findFreeSubnet\(engine, )"(.+?)"/;
  const stacks = texts.flatMap((text) => stackName.exec(text)?.[1] ?? []);
  expect(stacks).toContain("e2e-main");
  expect(new Set(stacks.map(searchOffsetOf)).size).toBe(stacks.length);
});

test("a free subnet does not overlap a larger network", async () => {
  const offset = searchOffsetOf("shop");
  const larger = `10.213.${offset & 0xf0}.0/20`;
  const networks = [{ IPAM: { Config: [{ Subnet: larger }, { Subnet: "fd00::/80" }] } }, {}];
  const docker = { listNetworks: () => Promise.resolve(networks) } as unknown as Docker;
  expect(await findFreeSubnet(docker, "shop")).toBe(`10.213.${((offset & 0xf0) + 16) % 256}.0/24`);
});

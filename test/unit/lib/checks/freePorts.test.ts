import { readdirSync, readFileSync } from "node:fs";
import type Docker from "dockerode";
import { findFreeSubnet, searchOffsetOf } from "../../../../lib/checks/freePorts";

test.each(["e2e", "long"])(
  "the %s tests start their search for ports and subnets at different offsets",
  (run) => {
    const files = readdirSync("test/e2e", { encoding: "utf8", recursive: true })
      .filter((path) => /\/\w+\.test\.ts$/.test(path))
      .filter((path) => path.includes("/slow/") === (run === "long"));
    const texts = files.map((file) => readFileSync(`test/e2e/${file}`, "utf8"));
    // Some files need no ports, or let `init` choose them.
    const stackName =
      /(?:(?:LabCheckout|SwarmLab)\.create\(|new \w+\(|runSequence\(|buildSubnetCommand\(|findFreePort\w+\(|findFreeSubnet\(engine, |(?:NAME|STACK) = )"(e2e-.+?)"/g;
    // One file can repeat a name, but two files with the same name would remove each other's containers.
    const stacks = texts.flatMap((text) => [
      ...new Set([...text.matchAll(stackName)].map(([, name]) => name)),
    ]);
    const hasTwin = (stack: string) =>
      stacks.filter((other) => searchOffsetOf(other) === searchOffsetOf(stack)).length > 1;
    expect(stacks.length).toBeGreaterThan(20);
    expect(stacks.filter(hasTwin)).toEqual([]);
  },
);

test("a free subnet does not overlap a larger network", async () => {
  const offset = searchOffsetOf("shop");
  const larger = `10.213.${offset & 0xf0}.0/20`;
  const networks = [{ IPAM: { Config: [{ Subnet: larger }, { Subnet: "fd00::/80" }] } }, {}];
  const docker = { listNetworks: () => Promise.resolve(networks) } as unknown as Docker;
  expect(await findFreeSubnet(docker, "shop")).toBe(`10.213.${((offset & 0xf0) + 16) % 256}.0/24`);
});

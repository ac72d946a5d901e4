/** The components in a user's unit test, as Pulumi's manual describes it. Nothing but Pulumi's engine is mocked. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { Lab, LoadBalancedSite } from "../../../sdk/sites";

const folder = mkdtempSync(join(tmpdir(), "set-mocks-"));
// The user's test needs no Docker engine.
process.env.DOCKER_HOST = `unix://${folder}/missing.sock`;
afterAll(() => rmSync(folder, { recursive: true }));

const MOCKS: pulumi.runtime.Mocks = {
  newResource: ({ name, inputs }) => ({ id: `${name}_id`, state: inputs as object }),
  call: ({ inputs }) => inputs as object,
};

const buildSettings = () => ({ statsPassword: pulumi.secret("of the statistics") });
const COMPONENTS = {
  Lab: () => new Lab("course", { httpPort: 8080, settings: buildSettings() }),
  LoadBalancedSite: () =>
    new LoadBalancedSite("shop", {
      image: "shop:1",
      httpPort: 8080,
      volumes: { "/data": "shop-data" },
      settings: buildSettings(),
    }),
};

const valueOf = <T>(output: pulumi.Output<T>) => new Promise<T>((resolve) => output.apply(resolve));

describe.each(Object.entries(COMPONENTS))("%s", (_name, declare) => {
  test.each([undefined, "acme"])("has a URL with the organization %s", async (organization) => {
    await pulumi.runtime.setMocks(MOCKS, undefined, undefined, false, organization);
    expect(await valueOf(declare().url)).toBe("http://127.0.0.1:8080");
    await pulumi.runtime.disconnect();
  });

  test("the outputs depend on the children that make them usable", async () => {
    await pulumi.runtime.setMocks(MOCKS);
    const { networkName, url } = declare();
    expect(await valueOf(networkName)).toMatch(/^(course|shop)-heig$/);
    expect(await listDependencies(networkName)).toEqual([expect.stringContaining(":Network::")]);
    expect(await listDependencies(url)).toEqual([expect.stringContaining(":HaproxyConfig::")]);
    await pulumi.runtime.disconnect();
  });
});

test.each([
  [[], undefined],
  [["shop.example"], "https://shop.example"],
])("with the domains %j, httpsUrl is %s", async (domains, expected) => {
  await pulumi.runtime.setMocks(MOCKS);
  const { httpsUrl } = new LoadBalancedSite("shop", {
    image: "shop:1",
    domains,
    settings: buildSettings(),
  });
  expect(await valueOf(httpsUrl)).toBe(expected);
  expect(await listDependencies(httpsUrl)).toEqual([expect.stringContaining(":HaproxyConfig::")]);
  await pulumi.runtime.disconnect();
});

/** The URNs of the resources for which a user of the output waits. */
async function listDependencies(output: pulumi.Output<unknown>): Promise<string[]> {
  const internal = output as unknown as { allResources(): Promise<Set<pulumi.Resource>> };
  return Promise.all([...(await internal.allResources())].map(({ urn }) => valueOf(urn)));
}

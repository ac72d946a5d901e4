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

describe.each(Object.entries(COMPONENTS))("%s", (_name, declare) => {
  test.each([undefined, "acme"])("has a URL with the organization %s", async (organization) => {
    await pulumi.runtime.setMocks(MOCKS, undefined, undefined, false, organization);
    const { url } = declare();
    const resolved = (url as unknown as { promise(): Promise<string> }).promise();
    expect(await resolved).toBe("http://127.0.0.1:8080");
    await pulumi.runtime.disconnect();
  });
});

/** Which host ports a site with `app` has. */
import { createServer } from "node:net";
import { DEFAULTS } from "../../../../../lib/settings/labConfig";
import { UP } from "../../../../support/projects/releasingTeam";
import { SmallServices, WEB } from "../../../../support/projects/smallServices";

const site = new SmallServices("e2e-published");
afterAll(() => site.removeSite());

async function listHostPorts(name: string): Promise<number[]> {
  const { Ports } = (await site.container(name).inspect()).NetworkSettings;
  const bindings = Object.values(Ports).flatMap((published) => published ?? []);
  return bindings.map(({ HostPort }) => Number(HostPort)).sort((a, b) => a - b);
}

test("only the site and the stats page are published, until the owner sets more ports", async () => {
  // `init` writes ports only if a default one is in use. A deployed lab may have this one already.
  const holder = createServer().on("error", () => undefined);
  holder.listen(DEFAULTS.statsPort, "127.0.0.1");
  await site.prepare({ web: WEB }).finally(() => holder.close());
  expect(site.read("infra/Pulumi.dev.yaml")).not.toMatch(/adminPort|nodePorts/);

  const { adminPort, httpPort, nodePorts, statsPort } = site.ports;
  await site.type("npx scaling-lab start");
  expect(await listHostPorts("ha")).toEqual([httpPort, statsPort]);
  expect(await listHostPorts("s1")).toEqual([]);
  expect(await site.type("npx scaling-lab status")).toContain("No problems");

  site.configure({ adminPort, nodePorts });
  await site.type(UP);
  expect(await listHostPorts("ha")).toEqual([httpPort, statsPort, adminPort]);
  expect(await listHostPorts("s1")).toEqual([nodePorts]);
});

/** Sites other than the lab with `--parallel 1`, and with ten times the usual number of routes and services. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { stringify } from "yaml";
import { findFreeSubnet } from "../../../../../lib/checks/freePorts";
import { engine, LabCheckout } from "../../../../support/lab/checkout";
import { succeedUnlessHung, UP, upWithOneWorker } from "../../../../support/lab/hangs";
import { get, inContainer, listContainers, portOf } from "../../../../support/lab/observe";
import { readVersions } from "../../../../support/lab/rolloutSite";
import { underLoads } from "../../../../support/traffic/load";

const STACK = "e2e-large-sites";
const PROJECT = `${STACK}-shop`;
const LOAD = {
  rate: 5,
  postRate: 0,
  expectedStatuses: { GET: 200, POST: 200 },
  maxLoadMs: 1_500_000,
};
jest.setTimeout(LOAD.maxLoadMs);

let lab: LabCheckout;
beforeEach(async () => {
  lab = await LabCheckout.create(STACK);
  await lab.configure("nodePorts", 0);
});
afterEach(() => lab.remove(PROJECT));

const numbered = (name: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${name}${i + 1}`);

/** A service that responds with this version. */
const buildService = (VERSION: string, replicas = 1) => ({
  build: "../test/support/rolloutApp",
  environment: { VERSION },
  expose: [8000],
  deploy: { replicas },
});

async function writeProject(services: Record<string, object>, routed: string[]): Promise<void> {
  mkdirSync(join(lab.folder, "shop"), { recursive: true });
  writeFileSync(join(lab.folder, "shop/compose.yaml"), stringify({ name: PROJECT, services }));
  await lab.configure("app", "shop/compose.yaml");
  await lab.configure("appService", "web");
  const routes = Object.fromEntries(routed.map((name) => [name, `/${name} -> /`]));
  await lab.configure("routes", JSON.stringify(routes));
}

/** The number of running nodes with each value of VERSION. */
async function countVersions(): Promise<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const version of Object.values(await readVersions(lab))) {
    counts[version] = (counts[version] ?? 0) + 1;
  }
  return counts;
}

async function expectNoLoss(update: () => Promise<unknown>, ports = [portOf(lab, "httpPort")]) {
  const loads = await underLoads(ports, async () => void (await update()), LOAD);
  expect(loads.flatMap(({ lost }) => lost)).toEqual([]);
}

const readPage = async (path: string) => (await get(portOf(lab, "httpPort"), path)).body;

test("a compose site with a route: the first update, and scaling with a new version", async () => {
  await writeProject({ web: buildService("web-1"), api: buildService("api-1", 5) }, ["api"]);
  await lab.configure("nodeCount", 6);
  await upWithOneWorker(lab);
  expect(await countVersions()).toEqual({ "web-1": 6, "api-1": 5 });

  await writeProject({ web: buildService("web-2"), api: buildService("api-2", 10) }, ["api"]);
  await lab.configure("nodeCount", 20);
  await expectNoLoss(() => upWithOneWorker(lab));
  expect(await countVersions()).toEqual({ "web-2": 20, "api-2": 10 });
  expect([await readPage("/"), await readPage("/api/")]).toEqual(["web-2", "api-2"]);
});

test("two sites in one program: the first update, and scaling with a new version", async () => {
  const ports = [portOf(lab, "httpPort"), portOf(lab, "statsPort")];
  const subnets = [lab.config.subnet, await findFreeSubnet(engine, `${STACK}-app`)];
  lab.edit("Pulumi.yaml", "main: index.ts", "main: sites.ts");
  const writeProgram = (version: number, nodeCount: number) => {
    lab.edit("images/webapp/Dockerfile", /$/, `ENV VERSION=lab-${version}\n`);
    writeFileSync(
      join(lab.folder, "sites.ts"),
      `import * as docker from "@pulumi/docker";
import { Lab, LoadBalancedSite } from "./sdk/sites";
const image = new docker.Image("app", {
  imageName: "${STACK}-image", build: { context: "test/support/rolloutApp" }, skipPush: true,
});
new Lab("${STACK}-lab", {
  nodeCount: ${nodeCount}, httpPort: ${ports[0]}, subnet: "${subnets[0]}",
});
new LoadBalancedSite("${STACK}-app", {
  replicas: ${nodeCount}, httpPort: ${ports[1]}, subnet: "${subnets[1]}",
  image: image.repoDigest, port: 8000, environment: { VERSION: "app-${version}" },
});`,
    );
  };

  writeProgram(1, 6);
  await upWithOneWorker(lab);
  expect(await countVersions()).toEqual({ "lab-1": 6, "app-1": 6 });

  writeProgram(2, 15);
  await expectNoLoss(() => upWithOneWorker(lab), ports);
  expect(await countVersions()).toEqual({ "lab-2": 15, "app-2": 15 });
});

test("a compose file with 30 services, of which 10 have a route", async () => {
  const routed = numbered("api", 10);
  const others = numbered("other", 19);
  const writeVersion = (version: number) => {
    const services: Record<string, object> = {};
    for (const name of ["web", ...routed]) services[name] = buildService(`${name}-${version}`);
    for (const [i, name] of others.entries()) {
      services[name] = {
        image: "debian:trixie-slim",
        command: ["sleep", `${version}d`],
        stop_signal: "SIGKILL",
        // Half of them start after the nodes.
        depends_on: i % 2 ? ["web"] : [],
      };
    }
    return writeProject(services, routed);
  };
  const listOthers = async () =>
    (await listContainers(lab)).filter(({ name }) => others.includes(name));

  await writeVersion(1);
  await succeedUnlessHung(lab, UP);
  const before = (await listOthers()).map(({ id }) => id);
  await writeVersion(2);
  await expectNoLoss(() => succeedUnlessHung(lab, UP));

  for (const name of routed) expect(await readPage(`/${name}/`)).toBe(`${name}-2`);
  const replaced = (await listOthers()).filter(
    ({ id, state }) => state === "running" && !before.includes(id),
  );
  expect(replaced).toHaveLength(others.length);
  await succeedUnlessHung(lab, ["pulumi", "preview", "--expect-no-changes"]);

  // A new image of the balancer replaces all relays, which are more than Pulumi has workers.
  lab.edit("images/ha/Dockerfile", /$/, "LABEL rebuilt=1\n");
  await succeedUnlessHung(lab, UP, { parallel: 4 });
  for (const name of routed) {
    const call = `fetch("http://${name}:8000/").then((response) => response.text()).then(console.log)`;
    expect(await inContainer(lab, "s1", "node", "--eval", call)).toBe(`${name}-2\n`);
  }
  const status = await succeedUnlessHung(lab, ["scaling-lab", "status"]);
  expect(status.match(/^other\d+/gm)).toEqual(others);
});

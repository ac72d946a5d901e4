/** A new image `ha` replaces the balancer and all relays. Routes add relays, but must not add interruptions. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { loadavg, tmpdir } from "node:os";
import { join } from "node:path";
import { ip2long } from "netmask";
import { quantile } from "../../tools/live/load";
import { LabCheckout } from "../support/lab/checkout";
import { findOutageWindow, longestGap, underLoads, type LoadResult } from "../support/traffic/load";
import { eventually, get, portOf } from "../support/lab/observe";
import { buildServiceCommand } from "../support/servers/perl";

const PROJECT = "e2e-gap-shop";
const ROUNDS = 3;
const ROUTES = { api: "api.test", admin: "admin.test" };

let lab: LabCheckout;
const folder = mkdtempSync(join(tmpdir(), "gap-"));
const frontPort = () => portOf(lab, "nodePorts") + 19;

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-gap");
  const buildService = (name: string, ...options: string[]) => ({
    image: "debian:trixie-slim",
    command: buildServiceCommand("http.pl", "--fork", ...options, name),
    // Names that Docker does not know must fail at once.
    dns_opt: ["timeout:1", "attempts:1"],
    expose: [8000],
  });
  const services = {
    front: { ...buildService("front", "--call=web"), ports: [`127.0.0.1:${frontPort()}:8000`] },
    web: buildService("web", "--call=api", "--call=admin"),
    api: buildService("api"),
    admin: buildService("admin"),
  };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ name: PROJECT, services }));
  await lab.configure("app", join(folder, "compose.yaml"));
  await lab.configure("appService", "web");
  await lab.configure("nodeCount", 1);
  await lab.configure("compareSeconds", 0);
});
afterAll(async () => {
  await lab.remove(PROJECT);
  rmSync(folder, { recursive: true });
});

/** From the first lost request to the last, or the longest time without a response if that is longer. In ms. */
function measureGap(load: Pick<LoadResult, "exchanges">): number {
  const { from, until } = findOutageWindow(load);
  return Math.round(Math.max(longestGap(load), until - from));
}

/** Changes the image `ha` under load on every path of visitors. @returns the gap of the whole site in ms */
async function upgrade(title: string): Promise<number> {
  const paths = {
    "the balancer": { port: portOf(lab, "httpPort"), host: "plain.test" },
    "a route": { port: portOf(lab, "httpPort"), host: ROUTES.api },
    "a page that calls both services": { port: portOf(lab, "httpPort"), host: "calls.test" },
    "a proxy in front": { port: frontPort(), host: "calls.test" },
  };
  lab.edit("images/ha/Dockerfile", /$/, `LABEL changed=${Date.now()}\n`);
  const expectAllPaths = async () => {
    for (const { port, host } of Object.values(paths)) {
      expect(await get(port, "/", { host })).toMatchObject({ status: 200 });
    }
  };
  await eventually(expectAllPaths);
  const update = lab.up().then(() => eventually(expectAllPaths));
  const expectedStatuses = { GET: 200, POST: 200 };
  const results = await Promise.all(
    Object.values(paths).map(({ port, host }) => {
      const place = { host: "127.0.0.1", headers: { host } };
      return underLoads([port], () => update, { place, expectedStatuses, rate: 5, postRate: 0 });
    }),
  );
  const loads = results.flat();
  const gaps = loads.map(measureGap);
  const gap = Math.max(...gaps, measureGap({ exchanges: loads.flatMap((load) => load.exchanges) }));
  const byPath = Object.keys(paths).map((path, i) => `${path} ${gaps[i]}`);
  const load = loadavg()[0].toFixed(1);
  process.stderr.write(`${title}: ${gap} ms (${byPath.join(", ")}); load average ${load}\n`);
  return gap;
}

async function listRelaysByAddress(): Promise<string[]> {
  const addresses = new Map<string, number>();
  for (const name of ["ha-relay", "ha-relay.api", "ha-relay.admin"]) {
    const { Networks } = (await lab.container(name).inspect()).NetworkSettings;
    addresses.set(name, ip2long(Networks[`${PROJECT}_default`].IPAddress));
  }
  return [...addresses.keys()].sort((a, b) => addresses.get(a)! - addresses.get(b)!);
}

test("with two routes, the gap is at most 1.5 times as long as without routes", async () => {
  const withoutRoutes: number[] = [];
  const withRoutes: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    await lab.configure("routes", "{}");
    await lab.up();
    withoutRoutes.push(await upgrade("without routes"));
    await lab.configure("routes", JSON.stringify(ROUTES));
    await lab.up();
    const relays = await listRelaysByAddress();
    withRoutes.push(await upgrade("with routes"));
    // A caller that has cached an address must not reach another service.
    expect(await listRelaysByAddress()).toEqual(relays);
  }
  const ratio = quantile(withRoutes, 0.5) / quantile(withoutRoutes, 0.5);
  console.log(`ratio of the medians: ${ratio.toFixed(2)}`);
  expect(ratio).toBeLessThanOrEqual(1.5);
});

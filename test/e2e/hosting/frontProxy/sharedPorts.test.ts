/** Two public sites on one server share its HTTP and HTTPS ports. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get } from "node:https";
import { hostname, networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TLSSocket } from "node:tls";
import { Netmask } from "netmask";
import { runInContainer } from "../../../../lib/engine/exec";
import { removeContainer } from "../../../../lib/engine/remove";
import { sharedProxyNameOf, sharedProxyNetworkOf } from "../../../../hosting/sharedProxy";
import { engine, type LabCheckout } from "../../../support/lab/checkout";
import { addressIn } from "../../../support/lab/cluster";
import { upWithOneWorker } from "../../../support/lab/hangs";
import {
  listLostApartFromOutage,
  underLoads,
  type LoadResult,
} from "../../../support/traffic/load";
import { identity, configOf, eventually, portOf } from "../../../support/lab/observe";
import { watchBalancer } from "../../../support/releases/release";
import { createSitesOnSamePorts } from "../../../support/lab/sharingSites";
import { requireFromMachine } from "../../../support/jest/needs";
import { buildServiceCommand } from "../../../support/servers/perl";

const PROJECT = "e2e-sharing-notes";

let shop: LabCheckout;
let blog: LabCheckout;
/** The address of Docker's bridge. Containers can reach published ports there, and keep their source address. */
let host: string;
let sharedProxy: string;
const folder = mkdtempSync(join(tmpdir(), "sharing-"));

beforeAll(async () => {
  const { IPAM } = (await engine.getNetwork("bridge").inspect()) as {
    IPAM: { Config: { Subnet: string; Gateway?: string }[] };
  };
  const [{ Gateway, Subnet }] = IPAM.Config;
  // An engine reports the gateway of its default network only after its first restart.
  host = Gateway ?? new Netmask(Subnet).first;
  ({ shop, blog } = await createSitesOnSamePorts("e2e-sharing", host));
  sharedProxy = sharedProxyNameOf(configOf(shop, 1));
  await removeSharedProxy();
  writeBlog("blog");
  await blog.configure("app", join(folder, "compose.yaml"));
  await blog.succeed("config", "set", "--path", "routes.api", "api.test", "--stack", blog.stack);
  await shop.up();
});
afterAll(async () => {
  await removeSharedProxy();
  await blog.remove(PROJECT);
  await shop.remove();
  rmSync(folder, { recursive: true });
});

/** Removes the shared proxy, which a failed test can leave behind. */
async function removeSharedProxy(): Promise<void> {
  await removeContainer(engine.getContainer(sharedProxy));
  const ignore = () => undefined;
  await engine.getVolume(sharedProxy).remove().catch(ignore);
  await engine.getNetwork(sharedProxyNetworkOf(sharedProxy)).remove().catch(ignore);
}

/** Writes the compose file of a version. */
function writeBlog(version: string): void {
  const buildService = (NAME: string) => ({
    image: "debian:trixie-slim",
    command: buildServiceCommand("http.pl", "--echo=x-forwarded-for", "{NAME}"),
    environment: { NAME, VERSION: version },
    expose: [8000],
  });
  const services = { web: buildService(version), api: buildService("api") };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ name: PROJECT, services }));
}

/** Opens a site over HTTPS. @returns the body, the cookies, and the name in the certificate */
const visit = (name: string, headers = {}, localAddress?: string) =>
  new Promise<{ body: string; certificate: string; cookies: string[] }>((resolve, reject) => {
    const target = { host, port: portOf(shop, "httpsPort"), servername: name, agent: false };
    const request = { ...target, headers: { ...headers, host: name }, localAddress };
    get({ ...request, rejectUnauthorized: false }, (response) => {
      const certificate = (response.socket as TLSSocket).getPeerCertificate().subject.CN as string;
      const { "set-cookie": cookies = [] } = response.headers;
      text(response).then((body) => resolve({ body, certificate, cookies }), reject);
    }).on("error", reject);
  });

async function expectBoth(version: string): Promise<void> {
  const [first, second, api] = await Promise.all(
    ["shop.test", "blog.test", "api.test"].map((name) => visit(name)),
  );
  expect(first).toMatchObject({
    body: expect.stringContaining(`"ip":"${addressIn(shop, 11)}"`) as string,
    certificate: "shop.test",
  });
  expect(second).toMatchObject({ certificate: "blog.test" });
  expect(second.body.split(" ")[0]).toBe(version);
  expect(api.body.split(" ")[0]).toBe("api");
}

/** Sends GETs and POSTs to the shop during `work`: half over HTTP, which redirects, and half over HTTPS. */
async function underHttpAndHttpsLoad(work: () => Promise<unknown>): Promise<LoadResult[]> {
  const options = { rate: 10, postRate: 1, place: { host, headers: { host: "shop.test" } } };
  const plain = { ...options, expectedStatuses: { GET: 308, POST: 308 } };
  let finish = () => {};
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });
  const workThenFinish = async () => {
    await work().finally(finish);
  };
  const results = await Promise.all([
    underLoads([portOf(shop, "httpPort")], () => finished, plain),
    underLoads([portOf(shop, "httpsPort")], workThenFinish, { ...options, isSecure: true }),
  ]);
  const loads = results.flat();
  console.log(loads.map(({ lost, sent }) => `${sent} sent, ${lost.length} lost`).join("; "));
  return loads;
}

test("a second site on the same ports is refused, and the error names the command that shares them", async () => {
  const { code, output } = await blog.pulumi(
    "up",
    "--yes",
    "--skip-preview",
    "--stack",
    blog.stack,
  );
  expect(code).not.toBe(0);
  expect(output).toContain(`npx pulumi config set sharePorts true --stack ${shop.stack}`);
  expect(await blog.leftovers()).toEqual([]);
});

describe("with sharePorts,", () => {
  let lostApartFromOutage: unknown[];
  beforeAll(async () => {
    await shop.configure("sharePorts", "true");
    await blog.configure("sharePorts", "true");
    const update = () => underHttpAndHttpsLoad(() => upWithOneWorker(shop));
    const { result: loads, stoppedAt } = await watchBalancer(shop, update);
    lostApartFromOutage = loads.flatMap((load) => listLostApartFromOutage(load, stoppedAt));
  });

  test("the first site has one interruption when it starts sharing its ports", () => {
    expect(lostApartFromOutage).toEqual([]);
  });

  test("a domain that another site uses is refused", async () => {
    await blog.configure("domain", "blog.test,shop.test");
    const { code, output } = await blog.pulumi("preview", "--stack", blog.stack);
    await blog.configure("domain", "blog.test");
    expect(code).not.toBe(0);
    expect(output).toContain("shop.test leads to e2e-sharing-shop");
  });

  describe("and two sites,", () => {
    let shopLoads: LoadResult[];
    let routeLoad: LoadResult;
    beforeAll(async () => {
      shopLoads = await underHttpAndHttpsLoad(async () => {
        await blog.up();
        await expectBoth("blog");
        writeBlog("new");
        const route = {
          rate: 5,
          postRate: 0,
          place: { host, headers: { host: "api.test" } },
          expectedStatuses: { GET: 200, POST: 200 },
          isSecure: true,
        };
        const before = await identity(blog, "api.1");
        const update = async () => {
          await blog.up();
        };
        [routeLoad] = await underLoads([portOf(shop, "httpsPort")], update, route);
        expect((await identity(blog, "api.1")).Id).not.toBe(before.Id);
        await expectBoth("new");
      });
    });

    test("neither the first site nor a route loses a request while a second site is deployed and updated", () => {
      expect(routeLoad.lost).toEqual([]);
      expect(shopLoads.flatMap(({ lost }) => lost)).toEqual([]);
    });

    // An engine in a virtual machine, as with Docker Desktop, hides the visitor's address.
    const engineHost = execFileSync("docker", ["info", "--format", "{{.Name}}"], {
      encoding: "utf8",
    });
    if (requireFromMachine("local-engine", engineHost.trim() === hostname())) {
      test("the application sees the visitor's real address, despite a forged header", async () => {
        // Docker replaces the addresses of its own networks.
        const hostInterface = Object.entries(networkInterfaces()).find(
          ([name]) => !/^(lo|docker|br-|veth)/.test(name),
        )!;
        const { address } = hostInterface[1]!.find(({ family }) => family === "IPv4")!;
        const forged = { "x-forwarded-for": "203.0.113.9" };
        expect((await visit("blog.test", forged, address)).body).toBe(`new ${address}`);
        // Without sharing, these visitors have the same address.
        expect((await visit("blog.test", forged)).body).toBe(`new ${addressIn(blog, 1)}`);
      });
    }

    test("the owner of a closed site can also use a service that has its own host name", async () => {
      const { output } = await blog.run("close");
      const cookie = `open-site=${/open=(\w+)/.exec(output)![1]}`;
      const readName = async (name: string, headers = {}) =>
        (await visit(name, headers)).body.split(" ")[0];
      expect(await readName("api.test")).not.toBe("api");
      expect(await readName("blog.test", { cookie })).toBe("new");
      // The browser sends no cookie to this host name.
      expect(await readName("api.test")).toBe("api");
      expect(await readName("api.test", { "user-agent": "another" })).not.toBe("api");
      await blog.run("open");
      await expectBoth("new");
    });

    test("if HAProxy in the shared proxy is killed, the sites are back after one interruption, in the same container", async () => {
      const kill = ["s6-svc", "-wr", "-k", "/etc/entrance/haproxy"];
      const readStart = async () =>
        (await engine.getContainer(sharedProxy).inspect()).State.StartedAt;
      const started = await readStart();
      let killedAt = 0;
      const loads = await underHttpAndHttpsLoad(async () => {
        killedAt = Date.now();
        await runInContainer(engine.getContainer(sharedProxy), kill);
        await eventually(() => expectBoth("new"));
      });
      expect(await readStart()).toBe(started);
      expect(loads.flatMap((load) => listLostApartFromOutage(load, killedAt))).toEqual([]);
    });

    test("a site leaves without interrupting the other one, and the last one gets its ports back", async () => {
      const loads = await underHttpAndHttpsLoad(() =>
        blog.succeed("destroy", "--yes", "--skip-preview", "--stack", blog.stack),
      );
      expect(loads.flatMap(({ lost }) => lost)).toEqual([]);
      // Simulates a newer image taking over the tag, while the balancer still runs on the old image.
      await engine
        .getImage(`${shop.config.namePrefix}lab-ha:${shop.stack}`)
        .remove({ force: true });
      await shop.configure("sharePorts", "false");
      await shop.up();
      expect((await visit("shop.test")).certificate).toBe("shop.test");
      const left = [
        engine.getContainer(sharedProxy),
        engine.getImage(sharedProxy),
        engine.getVolume(sharedProxy),
        engine.getNetwork(sharedProxyNetworkOf(sharedProxy)),
      ].map((object) =>
        (object.inspect() as Promise<unknown>).catch(({ statusCode }) => statusCode as number),
      );
      expect(await Promise.all(left)).toEqual([404, 404, 404, 404]);
    });
  });
});

/** A site that Docker Compose publishes on IPv6 stays on IPv6, and its visitors are never mistaken for the host. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { get as getHttp, type IncomingMessage } from "node:http";
import { get as getHttps } from "node:https";
import { networkInterfaces, tmpdir } from "node:os";
import { once } from "node:events";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { findComposeFile, readCompose } from "../../../../hosting/compose/read";
import { ignoreNotFound } from "../../../../lib/engine/connect";
import { sharedProxyNameOf } from "../../../../hosting/sharedProxy";
import { IPV6_CLIENT } from "../../../../lib/haproxy/ipv6";
import { promptForWebService } from "../../../../tools/init/promptForWebService";
import { createTestCertificate } from "../../../support/data/certificate";
import { LONG } from "../../../support/jest/long";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import { addressIn } from "../../../support/lab/cluster";
import { configOf, eventually, portOf } from "../../../support/lab/observe";
import { requireFromMachine } from "../../../support/jest/needs";
import { buildServiceCommand } from "../../../support/servers/perl";
import { scenario } from "../../../support/jest/scenario";

const PROJECT = "e2e-ipv6-store";
const PASSWORD = "sesame-for-all";
const LOGIN = { authorization: `Basic ${btoa(`visitor:${PASSWORD}`)}` };
const IPV4 = "127.0.0.1";
const IPV6 = "::1";

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((entry) => entry?.address === IPV6);

if (requireFromMachine("ipv6", hasIpv6)) {
  let shop: LabCheckout;
  let blog: LabCheckout | undefined;
  let folder: string;

  const compose = (...args: string[]) =>
    promisify(execFile)("docker", ["compose", ...args], { cwd: folder });

  async function configure(lab: LabCheckout, settings: Record<string, string | number | boolean>) {
    for (const [key, value] of Object.entries(settings)) await lab.configure(key, String(value));
    Object.assign(lab.config, settings);
  }

  /** Sends a request to the shop: over HTTPS if a host name is given, and over HTTP otherwise. */
  async function visit(host: string, name?: string, headers: Record<string, string> = {}) {
    const request = name
      ? getHttps({
          host,
          port: portOf(shop, "httpsPort"),
          servername: name,
          headers: { ...headers, host: name },
          agent: false,
          rejectUnauthorized: false,
        })
      : getHttp({ host, port: portOf(shop, "httpPort"), headers, agent: false });
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return { status: response.statusCode, body: await text(response) };
  }

  beforeAll(async () => {
    shop = await LabCheckout.create("e2e-ipv6-shop");
    folder = mkdtempSync(join(tmpdir(), "ipv6-"));
    const serve = (NAME: string) => ({
      image: "debian:trixie-slim",
      command: buildServiceCommand("http.pl", "--echo=x-forwarded-for", "{NAME}"),
      environment: { NAME },
      expose: [8000],
    });
    const web = { ...serve("web"), ports: [`${portOf(shop, "httpPort")}:8000`] };
    const file = { name: PROJECT, services: { web, api: serve("api") } };
    writeFileSync(join(folder, "compose.yaml"), JSON.stringify(file));
    const httpsPort = portOf(shop, "nodePorts") + 19;
    await configure(shop, { app: join(folder, "compose.yaml"), nodeCount: 1, httpsPort });
  });
  afterAll(async () => {
    await blog?.pulumi("destroy", "--yes", "--skip-preview", "--stack", blog.stack);
    await blog?.remove();
    await shop.remove(PROJECT);
    await compose("down", "--timeout", "0");
    rmSync(folder, { recursive: true });
  });

  test("a port without an address stays on IPv6, where no visitor counts as a trusted proxy", async () => {
    await compose("up", "--detach");
    await eventually(async () => expect((await visit(IPV6)).body).toBe("web"));
    const { model } = readCompose(findComposeFile(join(folder, "compose.yaml"))!);
    const { settings } = await promptForWebService(model, undefined, true);
    await configure(shop, { ...settings, trustedProxies: shop.config.subnet });
    await shop.up();

    const claim = { "x-forwarded-for": "203.0.113.9" };
    expect((await visit(IPV4, undefined, claim)).body).toBe("web 203.0.113.9");
    expect((await visit(IPV6, undefined, claim)).body).toBe(`web ${IPV6_CLIENT}`);
    for (const key of ["statsPort", "adminPort"]) {
      const request = getHttp({ host: IPV6, port: portOf(shop, key) });
      await expect(once(request, "response")).rejects.toThrow("ECONNREFUSED");
    }
    await shop.succeed("preview", "--expect-no-changes", "--stack", shop.stack);
  });

  /** Expects that the password protects the web service and a route, whose requests have no cookie. */
  async function expectPublicSite(): Promise<void> {
    const redirected = await visit(IPV6, undefined, { host: "shop.test" });
    expect(redirected.status).toBe(308);
    expect((await visit(IPV6, "shop.test")).status).toBe(401);
    expect((await visit(IPV6, "shop.test", LOGIN)).body).toBe(`web ${IPV6_CLIENT}`);
    expect((await visit(IPV4, "shop.test", LOGIN)).body).toBe(`web ${addressIn(shop, 1)}`);
    expect((await visit(IPV4, "api.test")).status).toBe(200);
    // All IPv6 visitors have one address, so this request could come from anyone else with the same browser.
    expect((await visit(IPV6, "api.test")).status).toBe(401);
    expect((await visit(IPV6, "api.test", LOGIN)).body).toBe(`api ${IPV6_CLIENT}`);
  }

  describe("with a password and a route,", () => {
    beforeAll(async () => {
      await configure(shop, {
        domain: "shop.test",
        publishAddress: "0.0.0.0,::",
        nodePorts: 0,
        trustedProxies: shop.config.subnet,
      });
      await shop.configureSecret("tlsCertificate", createTestCertificate("shop.test"));
      await shop.configure("sitePassword", PASSWORD);
      await shop.succeed(
        "config",
        "set",
        "--path",
        "routes.api",
        "api.test",
        "--stack",
        shop.stack,
      );
    });

    test("with domain, both ports are on IPv6, and one visitor's login admits no other visitor", async () => {
      await shop.up();
      await expectPublicSite();
    });

    // These rare cases need the same site.
    if (!LONG) return;

    const inspectProxy = (address: string) =>
      engine
        .getContainer(sharedProxyNameOf(configOf(shop, 1), address))
        .inspect()
        .catch(ignoreNotFound);

    scenario("a site on IPv6 starts and stops sharing its ports", (test) => {
      test.step("the same holds with sharePorts", async () => {
        await configure(shop, { sharePorts: true });
        await shop.up();
        await expectPublicSite();
      });

      test.step("a site without IPv6 shares these ports, and is unreachable over IPv6", async () => {
        const { Id } = (await inspectProxy("0.0.0.0"))!;
        blog = await LabCheckout.create("e2e-ipv6-blog");
        const { httpPort, httpsPort } = shop.config;
        await configure(blog, {
          httpPort,
          httpsPort,
          domain: "blog.test",
          sharePorts: true,
          nodeCount: 1,
        });
        await blog.configureSecret("tlsCertificate", createTestCertificate("blog.test"));
        await blog.up();
        expect((await visit(IPV4, "blog.test")).status).toBe(200);
        expect((await visit(IPV6, undefined, { host: "blog.test" })).status).toBe(404);
        await expect(visit(IPV6, "blog.test")).rejects.toThrow();
        expect((await inspectProxy("0.0.0.0"))!.Id).toBe(Id);
        await blog.succeed("destroy", "--yes", "--skip-preview", "--stack", blog.stack);
      });

      test.step("the last site gets its IPv4 and IPv6 ports back from the shared proxy", async () => {
        await configure(shop, { sharePorts: false });
        await shop.up();
        await expectPublicSite();
        expect(await Promise.all(["0.0.0.0", "::"].map(inspectProxy))).toEqual([
          undefined,
          undefined,
        ]);
      });
    });

    test("a site only on ::1 has a working URL, and its visitors count as the host", async () => {
      await configure(shop, { publishAddress: IPV6 });
      await shop.succeed("config", "rm", "domain", "--stack", shop.stack);
      await shop.up();
      const response = await fetch(await shop.output<string>("url"), { headers: LOGIN });
      expect(await response.text()).toBe(`web ${addressIn(shop, 1)}`);
      await expect(visit(IPV4)).rejects.toThrow("ECONNREFUSED");
    });
  });
}

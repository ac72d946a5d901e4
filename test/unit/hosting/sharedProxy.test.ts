import { checkSharedProxy } from "../../../hosting/checks/sharedProxy";
import type { DeclaredLab, Host } from "../../../lib/checks/host";
import { renderSite, parseSites, sharedProxyNameOf } from "../../../hosting/sharedProxy";
import { buildProxySettings } from "../../../lib/haproxy/proxySettings";
import { readApp } from "../../../lib/plan/app";
import { planHealthCheck } from "../../../lib/plan/healthCheck";
import { splitCustomSections } from "../../../lib/haproxy/customSections";
import { LAB } from "../../support/data/labConfig";
import { renderFor } from "../../support/data/render";

const shop = {
  title: 'shop\n"x" (stack dev)',
  names: ["shop.example", "www.shop.example"],
  address: "10.0.0.42",
  gateway: "10.0.0.1",
  network: { name: "shop-heig", address: "10.0.0.4" },
};

test("other sites can read a site's file", () => {
  const printed = renderSite(shop).split("\n")[0];
  const { title, names, network } = shop;
  expect(parseSites(`${printed}\n`)).toEqual([{ title, names, network }]);
});

test("sites with different ports or addresses get separate shared proxies", () => {
  const changes = [{}, { httpPort: 81 }, { httpsPort: 444 }, { publishAddress: "127.0.0.2" }];
  expect(new Set(changes.map((change) => sharedProxyNameOf({ ...LAB, ...change }))).size).toBe(4);
});

test("only the shared proxy can tell the balancer the visitor's address", () => {
  const site = { ...LAB, domain: "shop.example", sharePorts: true };
  const { entrance } = buildProxySettings(
    site,
    planHealthCheck(LAB, readApp(LAB)),
    splitCustomSections(""),
  );
  expect(renderFor(site)).toContain(`expect-proxy layer4 if { src ${entrance} }\n`);
  expect(renderFor({ ...site, sharePorts: false })).not.toContain("expect-proxy");
});

test("a container that only has the name of the shared proxy is left alone", async () => {
  const config = { ...LAB, sharePorts: true };
  const name = sharedProxyNameOf(config);
  const host = { containers: [{ name }], networks: [] } as unknown as Host;
  expect(await checkSharedProxy({ config } as DeclaredLab, host)).toEqual({
    available: [],
    problems: [expect.stringContaining(`docker rename ${name} NAME`)],
  });
});

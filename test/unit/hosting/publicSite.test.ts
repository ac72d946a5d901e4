/** The config key `domain`. */
import { validateLabConfig, openToPublic } from "../../../lib/settings/readConfig";
import { DEFAULTS, type LabConfig } from "../../../lib/settings/labConfig";
import { planTopology } from "../../../lib/plan/planTopology";
import { listAddressWarnings } from "../../../lib/checks/addressWarnings";
import type { Host, HostPort } from "../../../lib/checks/host";
import { SETTINGS } from "../../../lib/settings/settings";
import { LAB, SWARM_LAB } from "../../support/data/labConfig";
import { renderFor } from "../../support/data/render";

const site: LabConfig = { ...DEFAULTS, stack: "dev", domain: "shop.test" };

test.each<[string, Partial<LabConfig>, string[]]>([
  ["no other key", {}, ["0.0.0.0:80", "0.0.0.0:443"]],
  [
    "the ports that init has written",
    { httpPort: 21_000, nodePorts: 21_003 },
    ["0.0.0.0:80", "0.0.0.0:443"],
  ],
  ["httpsPort too", { httpPort: 8080, httpsPort: 8443 }, ["0.0.0.0:8080", "0.0.0.0:8443"]],
  ["publishAddress too", { publishAddress: "203.0.113.5" }, ["203.0.113.5:80", "203.0.113.5:443"]],
  [
    "the default of publishAddress, but set by the user",
    { set: new Set(["publishAddress"]) },
    ["127.0.0.1:80", "127.0.0.1:443"],
  ],
  [
    "the default of httpsPort, but set by the user",
    { httpPort: 8080, set: new Set(["httpsPort"]) },
    ["0.0.0.0:8080", "0.0.0.0:443"],
  ],
  ["no domain", { domain: "", httpPort: 8080 }, ["127.0.0.1:8080"]],
])("with %s, the site is on the right ports", (_, change, expected) => {
  const { balancer, nodes } = planTopology(validateLabConfig(openToPublic({ ...site, ...change })));
  const formatPort = ({ ip, external }: { ip: string; external: number }) => `${ip}:${external}`;
  const ports = balancer.ports.filter(({ internal }) => [80, 443].includes(internal));
  expect(ports.map(formatPort)).toEqual(expected);
  // The nodes' own ports are never public.
  expect(nodes.flatMap((node) => node.ports.map(({ ip }) => ip))).toEqual([
    "127.0.0.1",
    "127.0.0.1",
  ]);
});

/** The warnings about the site's address, if the deployed balancer publishes these ports. */
function warn(change: Partial<LabConfig>, ...ports: HostPort[]): string[] {
  const config = openToPublic({ ...site, ...change });
  const balancer = { name: "ha", own: true, state: "running", ports };
  const networks = [{ own: true, subnets: [site.subnet] }];
  const host = { containers: [balancer], engine: {}, networks } as unknown as Host;
  return listAddressWarnings({ config, topology: planTopology(config) }, host);
}

test("a warning says what visitors would lose in an update, and names the command that prevents it", () => {
  const closed = { set: new Set(["publishAddress"]) };
  const portsAt = (ip: string) => [80, 443].map((port) => ({ ip, port }));
  const open = portsAt("0.0.0.0");
  const local = portsAt("127.0.0.1");
  expect(warn(closed, ...open)).toEqual([
    "publishAddress: after this update, only this machine can open the site at 127.0.0.1; " +
      "to open it to everybody: npx pulumi config set publishAddress 0.0.0.0,:: --stack dev",
  ]);
  expect(warn(closed, ...local)).toEqual([]);
  expect(warn({ ...closed, domain: "" }, ...open)).toEqual([]);
  expect(warn({}, ...open)).toEqual([]);
  expect(warn({ subnet: "10.9.0.0/24" }, ...open)).toEqual([
    "subnet: this update interrupts the site until its nodes serve in the new network",
  ]);
  expect(warn({ httpPort: 8080, set: new Set(["httpsPort"]) }, ...open)).toEqual([
    expect.stringMatching(
      /^httpPort: .* port 8080 instead of 80.* config rm httpPort --stack dev$/,
    ),
  ]);
});

test.each([
  ["shop.test", "shop.test"],
  [" Shop.Test, www.shop.test\n", "shop.test,www.shop.test"],
  ["bücher.test", "xn--bcher-kva.test"],
  ["", ""],
])("domain can be %j", (text, read) => {
  expect(SETTINGS.domain.read(text)).toBe(read);
  expect(SETTINGS.domain.check(read)).toBeUndefined();
});

test.each([
  "localhost",
  "*.shop.test",
  "203.0.113.5",
  "https://shop.test",
  "shop.test:80",
  "a_b.test",
])("domain cannot be %j", (text) => {
  const domain = SETTINGS.domain.read(text) as string;
  const problem = `domain: got "${domain}", expected nothing, or host names such as shop.example.com`;
  expect(() => validateLabConfig({ ...site, domain })).toThrow(problem);
});

test("httpsRedirect never redirects names without a certificate", () => {
  const config = validateLabConfig({ ...site, httpsRedirect: true });
  expect(planTopology(config).balancer.proxy.redirectsToHttps).toBe(false);
  const withCertificate = { ...config, httpsRedirect: false, tlsCertificate: "a certificate" };
  expect(planTopology(withCertificate).balancer.proxy.redirectsToHttps).toBe(true);
});

test("domain is refused on a Swarm", () => {
  const config = openToPublic({ ...SWARM_LAB, domain: "shop.test" });
  expect(() => validateLabConfig(config)).toThrow(
    'domain: got "shop.test", expected nothing on a Swarm',
  );
});

test("the preview shows another domain, and nothing secret", () => {
  const [before, after] = ["a.test", "a.test,b.test"].map((domain) =>
    renderFor({ ...LAB, domain, acmeRoot: "a root" }),
  );
  expect(after).not.toBe(before);
  expect(after).not.toContain("a root");
});

test("a missing file of custom rules is refused", () => {
  expect(() => planTopology({ ...LAB, haproxyLines: "none.cfg" })).toThrow(
    'haproxyLines: got "none.cfg", expected a file, relative to the project',
  );
});

test.each(["203.0.113.5", "203.0.113.5,10.1.0.0/16", ""])("trustedProxies can be %j", (list) => {
  expect(SETTINGS.trustedProxies.check(list)).toBeUndefined();
});

test.each(["proxy", "10.0.0.1 } #", "10.0.0.0/8 }", "10.0.0.1,", "::1"])(
  "trustedProxies cannot be %j",
  (list) => {
    expect(SETTINGS.trustedProxies.check(list)).toMatch(/^nothing, or IPv4 addresses/);
  },
);

test("a trusted proxy can terminate TLS itself, so that its requests are not redirected", () => {
  const render = (trustedProxies: string) => renderFor({ ...site, trustedProxies });
  expect(render("203.0.113.5")).toMatch(
    /in-trustedProxies src 203\.0\.113\.5\n[^]*set-header x-forwarded-proto .* unless in-trustedProxies { req\.fhdr\(x-forwarded-proto\) https }/,
  );
  // No client has this address.
  expect(render("")).toContain(" in-trustedProxies src 0.0.0.0\n");
  const redirects = render("").match(/redirect code 308 .*/g)!;
  for (const line of redirects) expect(line).toContain("!{ req.fhdr(x-forwarded-proto) https }");
});

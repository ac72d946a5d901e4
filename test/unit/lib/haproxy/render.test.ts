import { readFileSync } from "node:fs";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { planTopology } from "../../../../lib/plan/planTopology";
import {
  NODE_NAME,
  renderHaproxyConfig,
  renderUsers,
  sortNodes,
} from "../../../../lib/haproxy/render";
import { locateError, locateLines, readTemplate } from "../../../../lib/haproxy/template";
import { renderFor } from "../../../support/render";
import { LAB } from "../../../support/labConfig";

const { proxy } = planTopology(LAB).balancer;
const node = (name: string) => ({ name, address: "10.20.30.11", port: 3000 });

test("with 99 nodes, no line is longer than the 150 characters that a Pulumi diff shows", () => {
  const lines = renderFor({ ...LAB, nodeCount: 99, subnet: "192.168.42.0/24" }).split("\n");
  expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(150);
});

test("an error of Handlebars or HAProxy is located in the file of the template that has the line", () => {
  const template = readTemplate();
  const broken = (line: string) => {
    const text = template.replace(line, `${line} {{settings.nothing}}`);
    expect(() => renderHaproxyConfig(text, proxy, [])).toThrow(/nothing/);
    try {
      renderHaproxyConfig(text, proxy, []);
    } catch (error) {
      return locateError((error as Error).message);
    }
  };
  expect(broken("  balance roundrobin")).toMatch(
    /^lib\/haproxy\/haproxy.cfg.hbs:\d+: "nothing" not/,
  );
  expect(broken("  timeout queue 5s")).toMatch(
    /^lib\/haproxy\/parts\/process.hbs:\d+: "nothing" not/,
  );

  const render = (text: string) => renderHaproxyConfig(text, proxy, [node("s1"), node("s2")]);
  const places = locateLines(render);
  const lines = render(template).split("\n");
  expect(places).toHaveLength(lines.length);
  const files = { "  timeout queue 5s": "parts/process.hbs", "backend nodes": "haproxy.cfg.hbs" };
  for (const [line, file] of Object.entries(files)) {
    const [name, number] = places[lines.indexOf(line)]!.split(":");
    expect(name).toBe(`lib/haproxy/${file}`);
    const source = readFileSync(name, "utf8").split("\n")[Number(number) - 1];
    expect(source.startsWith(line)).toBe(true);
  }
});

test("the frontend can use the number of nodes", () => {
  const text = readTemplate().replace("frontend localnodes\n", "$&  # {{nodes.length}} nodes\n");
  expect(renderHaproxyConfig(text, proxy, [node("s1"), node("s2")])).toContain("  # 2 nodes\n");
});

test("nodes are in natural order", () => {
  const names = sortNodes(["s10", "s2", "s1"].map(node)).map(({ name }) => name);
  expect(names).toEqual(["s1", "s2", "s10"]);
});

test("browsers that connect in advance get no error, with and without a domain", () => {
  for (const domain of ["", "shop.test"]) {
    expect(renderFor({ ...LAB, domain })).toContain("\n  option http-ignore-probes\n");
  }
});

test("only sticky sessions have a cookie, whose value stays the same for a node that is replaced", () => {
  const listCookies = (stickySessions: boolean) =>
    renderFor({ ...LAB, stickySessions }).match(/^ +(dynamic-)?cookie.*$/gm);
  expect(listCookies(true)).toEqual([
    "  dynamic-cookie-key dynamic-scaling-lab",
    "  cookie SERVERID insert indirect nocache httponly dynamic",
  ]);
  expect(listCookies(false)).toBeNull();
});

const HASH = `$2b$06$${"./aZ09".repeat(9).slice(1)}`;

test("users.cfg has a user only if there is a password hash, and another cookie for each password", () => {
  const user = (name: string) => `\n  user ${name} password ${HASH}`;
  expect(renderUsers()).toBe("userlist statistics\nuserlist visitors\n");
  expect(renderUsers(HASH)).toBe(`userlist statistics${user("admin")}\nuserlist visitors\n`);
  const ofSite = renderUsers(undefined, HASH);
  expect(ofSite).toContain(`userlist statistics\nuserlist visitors${user("visitor")}\nglobal\n`);
  const cookieOf = (text: string) => /proc\.pass str\((\w{64})\)\n$/.exec(text)![1];
  expect(cookieOf(ofSite)).not.toBe(cookieOf(renderUsers(HASH, `${HASH}x`)));
});

test.each([
  ["{{#each nodes}}", /Parse error/],
  ["{{settings.prots}}", /"prots" not defined/],
])("the template %j is refused", (template, message) => {
  expect(() => renderHaproxyConfig(template, proxy, [node("s1")])).toThrow(message);
});

test("no node's name can be the guid of a proxy, because HAProxy refuses a guid that occurs twice", () => {
  const guids = [...renderFor(LAB).matchAll(/^ {2}guid (.*)$/gm)].map(([, guid]) => guid);
  expect(guids).toHaveLength(2);
  expect(guids.filter((guid) => NODE_NAME.test(guid))).toEqual([]);
});

test("the health check has the host name and the protocol that the application expects", () => {
  const check = (change: Partial<LabConfig>) =>
    /^ *http-check send.*/m.exec(renderFor({ ...LAB, ...change }))![0];
  expect(check({})).toContain(
    "uri /health ver HTTP/1.1 hdr host localhost hdr x-forwarded-proto http ",
  );
  const django = {
    healthPath: "/up",
    healthHost: "shop.example",
    healthProtocol: "https",
  } as const;
  expect(check(django)).toContain(
    "uri /up ver HTTP/1.1 hdr host shop.example hdr x-forwarded-proto https ",
  );
});

const ONLY_HOST = String.raw`\n(  .*\n)*  tcp-request connection reject if { src 10\.20\.30\.0/24 } !{ src 10\.20\.30\.1 }\n`;
const PUBLIC = { domain: "shop.test", trustedProxies: "203.0.113.5" };

test.each<[string, Partial<LabConfig>, string | RegExp]>([
  ["containers cannot open the statistics", {}, new RegExp(`listen stats${ONLY_HOST}`)],
  ["containers cannot use the admin CLI", {}, new RegExp(`listen admin${ONLY_HOST}`)],
  ["only nodes that pass their health check get requests", {}, "\n  default-server check inter "],
  [
    "a health check needs the right status",
    {},
    /option httpchk\n[^]*http-check expect status 200\n/,
  ],
  ["a failed request is tried on another node", {}, /\n {2}retries 1\n {2}option redispatch 1\n/],
  ["a POST is never sent twice", {}, "\n  http-request disable-l7-retry unless METH_GET\n"],
  ["no node waits longer than serverTimeout", {}, "\n  timeout server 1500ms\n"],
  ["no node gets more than nodeCapacity", { nodeCapacity: 5 }, "\n  default-server maxconn 5\n"],
  ["the application knows the client's address", {}, "\n  option forwardfor\n"],
  [
    "a client cannot choose this address",
    PUBLIC,
    /acl in-trustedProxies src 203[^]*del-header .*x.forwarded.* unless in-trustedProxies\n/,
  ],
  [
    "nor where the balancer has replaced a proxy, but a CDN can still send it",
    { replacedProxy: "nginx" },
    /in-trustedProxies src 10.20.30.0\/24\n[^]*del-header \^\(\?!x-forwarded-\(for\|proto\)\$\).* in-trustedProxies\n {2}http-request set-header x-real-ip /,
  ],
  [
    "the authority that signs a certificate needs no password",
    { ...PUBLIC, sitePassword: "correct horse" },
    /return status 200 .*txn\.proof[^]*\n {2}http-request auth realm site/,
  ],
  ["a client has a limit of connections", PUBLIC, "reject if { sc_conn_cur(7) gt 1000 }"],
  ["a client has a limit of requests", PUBLIC, "deny_status 429 if { sc_conn_cur(8) gt 1000 }"],
  [
    "inner clients have no limits",
    PUBLIC,
    /(track-sc[78] .* { src 10\.20\.30\.0\/24 } or in-trustedProxies\n[^]*){2}/,
  ],
  ["browsers remember HTTPS", PUBLIC, "set-header strict-transport-security max-age="],
  [
    "visitors are redirected to HTTPS",
    { tlsCertificate: "a certificate", httpsRedirect: true, httpsPort: 8443 },
    /redirect code 308 location https:.*:8443%\[pathq\] unless/,
  ],
])("%s", (_, change, expected) => {
  expect(renderFor({ ...LAB, ...change })).toMatch(expected);
});

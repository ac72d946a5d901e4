/**
 * The snapshots show what a change of the template does to each kind of site. After an intended change, update them
 * with `npm run test:unit -- haproxy/render --updateSnapshot`. End-to-end tests check the actual behaviour.
 */
import { readFileSync } from "node:fs";
import { structuredPatch } from "diff";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { planTopology } from "../../../../lib/plan/planTopology";
import {
  NODE_NAME,
  renderHaproxyConfig,
  renderUsers,
  sortNodes,
} from "../../../../lib/haproxy/render";
import { parseSections } from "../../../../lib/haproxy/configLines";
import { splitCustomSections } from "../../../../lib/haproxy/customSections";
import { locateError, locateLines, readTemplate } from "../../../../lib/haproxy/template";
import { TEMPLATE } from "../../../../lib/haproxy/templateLines";
import { renderFor } from "../../../support/data/render";
import { LAB, SWARM_LAB } from "../../../support/data/labConfig";

const { proxy } = planTopology(LAB).balancer;
const node = (name: string) => ({ name, address: "10.20.30.11", port: 3000 });
const PUBLIC = { domain: "shop.test", trustedProxies: "203.0.113.5" };

/** The snapshots have the default lab in full, and each variant as a diff from it. */
const VARIANTS: Record<string, Partial<LabConfig>> = {
  "no sticky sessions": { stickySessions: false },
  "a node capacity and a custom health check": {
    nodeCapacity: 5,
    healthPath: "/up",
    healthHost: "shop.example",
    healthProtocol: "https",
  },
  "a certificate and a redirect to HTTPS": {
    tlsCertificate: "a certificate",
    httpsRedirect: true,
    httpsPort: 8443,
  },
  "a replaced proxy": { replacedProxy: "nginx" },
  "a public site behind a trusted proxy": PUBLIC,
  "a public site behind the shared proxy": { domain: "shop.test", sharePorts: true },
  "a password": { sitePassword: "correct horse" },
  "a Swarm": SWARM_LAB,
};

// Snapshots are plain text, without the quotes and escapes of a string.
expect.addSnapshotSerializer({ test: (value) => typeof value === "string", serialize: String });

/** A unified diff from the default lab. Each hunk begins with its section instead of line numbers. */
function formatDifference(variant: string): string {
  const lines = variant.split("\n");
  const { hunks } = structuredPatch("", "", renderFor(LAB), variant, "", "", { context: 1 });
  return hunks
    .flatMap((hunk) => {
      const section = lines.slice(0, hunk.newStart).findLast((line) => /^[a-z]/.test(line));
      return [`@@ ${section}`, ...hunk.lines];
    })
    .join("\n");
}

describe("haproxy.cfg", () => {
  test("of the default lab", () => {
    expect(renderFor(LAB)).toMatchSnapshot();
  });

  test.each(Object.entries(VARIANTS))("with %s", (_name, settings) => {
    expect(formatDifference(renderFor({ ...LAB, ...settings }))).toMatchSnapshot();
  });

  test("with routes to another service", () => {
    const routes = { api: "/api,api.shop.test" };
    const { proxy: planned } = planTopology({ ...LAB, routes }).balancer;
    const api = { suffix: ".api", health: planned.health, relayPort: 10_021 };
    const nodes = [
      { name: "s1", address: "10.20.30.11", port: 8000 },
      { name: "s2", address: "10.20.30.12", port: 8000 },
      { name: "api.1", address: "10.20.30.21", port: 9000 },
    ];
    const text = renderHaproxyConfig(readTemplate(), { ...planned, others: [api] }, nodes);
    expect(formatDifference(text)).toMatchSnapshot();
  });
});

const SCREEN_LINES = 40;

test("the template has the frontend, the algorithm, the health check and the servers on one screen", () => {
  const lines = readFileSync(TEMPLATE, "utf8")
    .split("\n")
    .map((line) => line.trim());
  const first = lines.findIndex((line) => /^(frontend|backend|listen) /.test(line));
  const screen = lines.slice(first, first + SCREEN_LINES);
  const essentials = [
    "frontend localnodes",
    "bind :",
    "default_backend nodes",
    "backend nodes",
    "balance ",
    "option httpchk",
    "http-check send ",
    "http-check expect ",
    "default-server check ",
  ];
  expect(essentials.filter((start) => !screen.some((line) => line.startsWith(start)))).toEqual([]);
  const isNode = (line: string) => /^server .* guid /.test(line);
  expect(screen.filter(isNode)).toEqual(lines.filter(isNode));
  expect(screen.some(isNode)).toBe(true);
});

describe.each<[string, Partial<LabConfig>]>([
  ["the lab", {}],
  ["a public site", { ...PUBLIC, sitePassword: "correct horse" }],
])("in %s, a new section", (_, config) => {
  const { proxy: settings } = planTopology({ ...LAB, ...config }).balancer;
  const readSections = (template: string) =>
    parseSections(renderHaproxyConfig(template, settings, [node("s1")]));
  const SECTION = "backend api\n  server api 192.0.2.1:80\n";

  test.each([
    ["below default_backend", /^ {2}default_backend nodes\n/m],
    ["below the servers", /guid \{\{name\}\}\n\{\{\/each\}\}\n/],
    ["at the comment", /YOUR SECTIONS GO HERE.*\n/],
  ])("%s takes no built-in line", (_place, place) => {
    const sections = readSections(readTemplate().replace(place, `$&${SECTION}`));
    expect(sections.filter(({ name }) => name !== "api")).toEqual(readSections(readTemplate()));
    expect(sections.find(({ name }) => name === "api")!.statements).toHaveLength(1);
  });
});

test.each([
  ["default_backend files", ["default_backend nodes", "default_backend files"]],
  [
    ".if defined(A)\n  http-request deny\n  default_backend files\n.endif",
    ["default_backend nodes", ".if defined(A)", "default_backend files", ".endif"],
  ],
])("a custom %j ends the frontend", (rules, end) => {
  const ownLines = splitCustomSections(`frontend\n${rules}\nbackend files`);
  const text = renderHaproxyConfig(readTemplate(), { ...proxy, ownLines }, [node("s1")]);
  const lines = /Choice of the backend.*\n([^]*?)\n\nbackend nodes/.exec(text)![1].split("\n");
  expect(lines.map((line) => line.trim()).filter((line) => !line.startsWith("#"))).toEqual(end);
});

test("a custom use-server comes after those of a rollout", () => {
  const ownLines = splitCustomSections("backend\n  use-server s1 if { path_beg /admin }");
  const text = renderHaproxyConfig(readTemplate(), { ...proxy, ownLines }, [node("s1")]);
  expect(text.match(/(?<=^ {2}use-server )\S+/gm)).toEqual([
    "%[var(txn.last_resort)]",
    "%[var(txn.successor)]",
    "s1",
  ]);
});

test("custom settings override the backend's settings, and apply to its servers", () => {
  const ownLines = splitCustomSections("backend\n  retry-on none\n  default-server weight 5");
  const text = renderHaproxyConfig(readTemplate(), { ...proxy, ownLines }, [node("s1")]);
  expect(text.match(/(?<=^ {2})(retry-on \S+|default-server weight|server s1)/gm)).toEqual([
    "retry-on conn-failure",
    "retry-on none",
    "default-server weight",
    "server s1",
  ]);
});

test("the order of the nodes does not change the file", () => {
  const nodes = ["s1", "s01", "s2", "s10"].map(node);
  const render = (list: typeof nodes) => renderHaproxyConfig(readTemplate(), proxy, list);
  expect(render(nodes.toReversed())).toBe(render(nodes));
});

test("ACME challenges are served before the site password is required", () => {
  const text = renderFor({ ...LAB, ...PUBLIC, sitePassword: "correct horse" });
  expect(text).toMatch(/return status 200 .*txn\.proof[^]*\n {2}http-request auth realm site/);
});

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
  expect(broken("  balance ")).toMatch(/^lib\/haproxy\/haproxy.cfg.hbs:\d+: "nothing" not/);
  expect(broken("  timeout queue ")).toMatch(
    /^lib\/haproxy\/parts\/defaults.hbs:\d+: "nothing" not/,
  );

  const render = (text: string) => renderHaproxyConfig(text, proxy, [node("s1"), node("s2")]);
  const locations = locateLines(render);
  const lines = render(template).split("\n");
  expect(locations).toHaveLength(lines.length);
  const files = { "  timeout queue ": "parts/defaults.hbs", "backend nodes": "haproxy.cfg.hbs" };
  for (const [line, file] of Object.entries(files)) {
    const [name, number] = locations[lines.findIndex((text) => text.startsWith(line))]!.split(":");
    expect(name).toBe(`lib/haproxy/${file}`);
    const source = readFileSync(name, "utf8").split("\n")[Number(number) - 1];
    expect(source.startsWith(line)).toBe(true);
  }
});

test("lines are located correctly after an `else if` of the template", () => {
  const settings = { ...proxy, health: { ...proxy.health, intervalMs: 2000 } };
  const render = (text: string) => renderHaproxyConfig(text, settings, [node("s1")]);
  expect(locateLines(render)).toHaveLength(render(readTemplate()).split("\n").length);
});

test("the frontend can use the number of nodes", () => {
  const text = readTemplate().replace(
    "  default_backend nodes\n",
    "$&  # {{nodes.length}} nodes\n",
  );
  expect(renderHaproxyConfig(text, proxy, [node("s1"), node("s2")])).toContain("  # 2 nodes\n");
});

test("nodes are in natural order", () => {
  const names = sortNodes(["s10", "s2", "s1"].map(node)).map(({ name }) => name);
  expect(names).toEqual(["s1", "s2", "s10"]);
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
